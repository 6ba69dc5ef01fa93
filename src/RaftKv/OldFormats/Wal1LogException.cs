namespace RaftKv.Storage;

/// <summary>The log begins with a segment that <see cref="Wal1Conversion"/> must convert or delete.</summary>
internal sealed class Wal1LogException(string fileName) : IOException(Describe(fileName))
{
    /// <summary>Says what such a segment is.</summary>
    public static string Describe(string fileName) =>
        $"{fileName} has the old format RFKVWAL1; the node converts it when it starts";
}

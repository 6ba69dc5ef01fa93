namespace RaftKv.Storage;

/// <summary>The log begins with a segment that <see cref="FirstReleaseStorage"/> must convert or delete.</summary>
internal sealed class FirstReleaseLogException(string fileName) : IOException(Describe(fileName))
{
    /// <summary>Says what such a segment is.</summary>
    public static string Describe(string fileName) =>
        $"{fileName} has the format of the first release (34dd2e9); the node converts it when it starts";
}

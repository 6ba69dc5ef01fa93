using System.ComponentModel;

namespace RaftKv.KeyValue;

public readonly partial record struct KvResult
{
    /// <summary>The command's session has ended, so the command was not applied.</summary>
    [Obsolete("Use KvResult.Refused with KvStatus.Expired."), EditorBrowsable(EditorBrowsableState.Never)]
    public static KvResult Expired(string detail) => new(KvStatus.Expired, null, detail);
}

namespace RaftKv.KeyValue;

/// <summary>
/// The newest protocol version that all members have had at one time. The log may use its formats from then on, also
/// while a member is down or has never started.
/// </summary>
internal sealed class RecordedFormat
{
    /// <summary>The version; 0 until the log has recorded one.</summary>
    public int Protocol { get; private set; }

    /// <summary>Whether the rules of 0.4.0 apply, which is the first release that records a version.</summary>
    public bool IsRecorded => Protocol > 0;

    /// <summary>Raises the version. It never goes back.</summary>
    public void Record(int protocol) => Protocol = Math.Max(Protocol, protocol);

    /// <summary>Adds the version to the hash of a state. Without one, it is the hash of older releases.</summary>
    public ulong AddTo(ulong hash) => Protocol == 0 ? hash : HashMixer.Mix(hash, (ulong)Protocol);
}

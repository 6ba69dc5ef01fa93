using RaftKv.KeyValue;

namespace RaftKv.Client;

/// <summary>A result or an exception. The exception is thrown in one place, at the end.</summary>
internal readonly record struct Ending(KvResult Result, Exception? Failure)
{
    public static implicit operator Ending(in KvResult result) => new(result, null);

    public static implicit operator Ending(Exception failure) => new(default, failure);
}

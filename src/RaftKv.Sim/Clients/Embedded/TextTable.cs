using System.IO.Hashing;
using System.Text;
using System.Text.Json;
using RaftKv.Consensus;

namespace RaftKv.Sim.Clients;

/// <summary>A user's state machine. A command has the form <c>KEY=VALUE</c>, and a query is a key.</summary>
internal sealed class TextTable : IStateMachine<string?>
{
    /// <summary>The key whose command fails, as with a bug in the user's code.</summary>
    public const string FatalKey = "fatal";

    private SortedDictionary<string, string> _values = new(StringComparer.Ordinal);

    /// <summary>A hash of all keys and values.</summary>
    public ulong Hash => XxHash3.HashToUInt64(JsonSerializer.SerializeToUtf8Bytes(_values));

    public string? WhyUnreadable(ReadOnlyMemory<byte> command) =>
        command.Span.Contains((byte)'=') ? null : "the command has no value";

    public string? Apply(LogIndex index, ReadOnlyMemory<byte> command)
    {
        var parts = Encoding.UTF8.GetString(command.Span).Split('=', 2);
        if (parts[0] == FatalKey)
            throw new FileNotFoundException("a file of the user is missing");
        _values[parts[0]] = parts[1];
        return null;
    }

    public string? Query(ReadOnlyMemory<byte> query) => _values.GetValueOrDefault(Encoding.UTF8.GetString(query.Span));

    public ISnapshotCut Cut() => SmallState.Cut(JsonSerializer.SerializeToUtf8Bytes(_values));

    public ISnapshotRestore BeginRestore() => SmallState.Restore(state =>
        _values = new(JsonSerializer.Deserialize<Dictionary<string, string>>(state.Span)!, StringComparer.Ordinal));
}

using Microsoft.Extensions.Logging;
using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>Notices when this server's <see cref="ClassDifference"/> begins and ends.</summary>
internal sealed partial class OwnDifference(Replica<KvResult> replica, KvStateMachine machine, ILogger log)
{
    // The difference that was noticed last, and the entry at which it was.
    private (ClassDifference? Difference, LogIndex At, bool IsWitness) _noticed;

    /// <summary>Raised when this server begins to differ.</summary>
    public event Action? Began;

    public bool Exists => State.Comparison.Difference is not null;

    public LogIndex NoticedAt => _noticed.At;

    public ClassProgress Progress => new(
        replica.Applied, State.Commands, State.Digest, State.Comparison.Difference?.Fingerprint ?? 0,
        _noticed.IsWitness && ReferenceEquals(_noticed.Difference, State.Comparison.Difference));

    private ClassState State => machine.State.Class;

    /// <summary>Looks for a new difference, or the end of one, after an entry or a survey.</summary>
    public void Notice(LogIndex applied)
    {
        var difference = State.Comparison.Difference;
        if (ReferenceEquals(difference, _noticed.Difference))
            return;
        if (difference is null && _noticed.Difference is { FirstCall: > 0 and var first } && _noticed.IsWitness
            && State.Comparison.SettledAt == applied)
            LogRight(log, State.Name, first);
        // A server that replays, or that joins, may have changed code. It must not outvote what all once agreed on.
        var isWitness = difference is { Fingerprint: not 0 } && applied > State.ReplayEnd
            && replica.Raft.ConfigurationAt(applied).IsVoter(replica.Raft.Id);
        _noticed = (difference, applied, isWitness);
        if (difference is not null)
            Began?.Invoke();
    }

    [LoggerMessage(
        LogLevel.Warning,
        "{Class} answers here again. From command {First} on, callers may have got results of another state")]
    private static partial void LogRight(ILogger logger, string @class, long first);
}

using RaftKv.Classes;
using RaftKv.KeyValue;
using RaftKv.Server;

namespace RaftKv.Extensions;

/// <summary>A step of a <see cref="ClassReplay{T}"/>: a command, the due timers, or a new version.</summary>
public sealed class ReplayedCommand
{
    private readonly ClassStep _step;
    private readonly ReplicatedClass _class;

    internal ReplayedCommand(ClassStep step, ReplicatedClass replicated)
    {
        _step = step;
        _class = replicated;
    }

    /// <summary>The number of the command, from 1 on. A new version has the number of the command before it.</summary>
    public long Number => _step.Number;

    /// <summary>Its <see cref="Replicated.Time"/>; <see langword="null"/> if the class had no version.</summary>
    public DateTimeOffset? Time => _step.Time;

    /// <summary>Its <see cref="Replicated.Version"/>.</summary>
    public int Version => _step.Version.Number;

    /// <summary>The stored name of the method, or <c>$timers</c>, or <c>$upgrade</c>.</summary>
    public string Method => _step.Call!.Method!;

    /// <summary>The call with its arguments as JSON, such as <c>Add("mail", 1)</c>, or those of the timers.</summary>
    public string Call
    {
        get
        {
            var calls = new StoredCalls(_step.Version);
            var timers = _step.Outcome.Timers?.Where(one => one.HasRun).Select(one => calls.Describe(one.Timer.Call));
            return timers is null ? calls.Describe(_step.Call!) : $"the timers {string.Join(", ", timers)}";
        }
    }

    /// <summary>The result of a method as JSON, or its refusal or exception; empty for timers and versions.</summary>
    public string Result => _class.Find(_step.Call!.Key)?.Describe(_step.Outcome.Result, _class.Rules) ?? "";

    /// <summary>The exception that the method or a timer has thrown, unless it was a refusal.</summary>
    public Exception? Failure => _step.Outcome.Failure;

    /// <summary>Whether the directory proves that the cluster has committed the command.</summary>
    public bool IsCommitted => _step.IsCommitted;

    /// <summary>Whether the servers had another result. Then the code has changed, or is not deterministic.</summary>
    public bool DiffersFromLog => _step.Differs;

    /// <summary>Describes the command in one line.</summary>
    public override string ToString()
    {
        var place = _step.IsUpgrade ? "after command" : "command";
        var time = Time is { } known ? $" at {known:u}" : "";
        var result = Result.Length > 0 ? $" = {Result}" : "";
        return $"{place} {Number}{time}: {Call}{result}{(IsCommitted ? "" : " (may not be committed)")}";
    }
}

namespace RaftKv.Sim.Search;

/// <summary>The kinds of faults, and of calls that clients and operators make to the core.</summary>
internal enum DeviationKind
{
    Delay,
    Repeat,
    Cut,
    Stall,
    Isolate,
    Crash,
    Pause,
    SlowDisk,
    SlowApply,

    // The kinds from here on have no duration.
    Heal,
    LoseDisk,
    SlowClock,
    FastClock,
    TimeOut,
    Refusal,
    Write,
    Read,
    LeaseRead,
    Snapshot,
    LateSnapshot,
    AnnounceCommit,
    Transfer,
    Add,
    Promote,
    Demote,
    Remove,
    Replace,
    Die,
    Spill,
    BusyLink,
    RefuseEntry,
}

/// <summary>A departure from the calm run, in which nobody calls, and each message and each flush takes 1 ms.</summary>
/// <param name="At">The time in milliseconds.</param>
/// <param name="Kind">What happens.</param>
/// <param name="Server">The id of the server, or of the sender on a link.</param>
/// <param name="Other">The id of a second server, or of the receiver on a link; 0: none.</param>
/// <param name="Count">A number of writes or entries.</param>
/// <param name="For">The duration in milliseconds.</param>
internal sealed record Deviation(int At, DeviationKind Kind, int Server, int Other = 0, int Count = 0, int For = 0)
{
    public bool HasDuration => Kind < DeviationKind.Heal;

    public int Until => At + For;

    public override string ToString() => Kind switch
    {
        DeviationKind.Delay => $"the message from n{Server} to n{Other} is {For} ms late",
        DeviationKind.Repeat => $"the message from n{Server} to n{Other} arrives again after {For} ms",
        DeviationKind.Cut => $"the link from n{Server} to n{Other} loses all messages for {For} ms",
        DeviationKind.Stall => $"the link from n{Server} to n{Other} holds all messages for {For} ms",
        DeviationKind.Isolate when Other == 0 => $"n{Server} is cut off for {For} ms",
        DeviationKind.Isolate => $"n{Server} and n{Other} are cut off from the others for {For} ms",
        DeviationKind.Crash when Count == 0 => $"n{Server} loses power for {For} ms",
        DeviationKind.Crash => $"n{Server} loses power for {For} ms; {Count} of its unflushed writes survive",
        DeviationKind.Pause => $"n{Server} stands still for {For} ms",
        DeviationKind.SlowDisk => $"n{Server} completes no flush for {For} ms",
        DeviationKind.SlowApply => $"n{Server} applies no entry and works on no snapshot for {For} ms",
        DeviationKind.Heal => "all links work again, and all late messages arrive",
        DeviationKind.LoseDisk => $"n{Server} restarts with an empty disk",
        DeviationKind.SlowClock => $"the clock of n{Server} runs {CoreSettings.DriftPercent} % slow from now on",
        DeviationKind.FastClock => $"the clock of n{Server} runs {CoreSettings.DriftPercent} % fast from now on",
        DeviationKind.TimeOut => $"the clock of n{Server} jumps to its next time-out",
        DeviationKind.Refusal => $"the leader of n{Server} seems to refuse connections",
        DeviationKind.Write => $"n{Server} gets {Count} {(Count == 1 ? "write" : "writes")}",
        DeviationKind.Read => $"n{Server} gets a read",
        DeviationKind.LeaseRead => $"n{Server} gets a read that a lease may confirm",
        DeviationKind.Snapshot => $"n{Server} takes a snapshot, and keeps {Count} of its entries",
        DeviationKind.LateSnapshot => $"n{Server} completes a snapshot that it began before its last applied entry",
        DeviationKind.AnnounceCommit => $"n{Server} announces its commit index",
        DeviationKind.Transfer when Other == 0 => $"n{Server} is asked to transfer leadership to any voter",
        DeviationKind.Transfer => $"n{Server} is asked to transfer leadership to n{Other}",
        DeviationKind.Add => $"n{Server} is asked to add n{Other} as a learner",
        DeviationKind.Promote => $"n{Server} is asked to promote n{Other}",
        DeviationKind.Demote => $"n{Server} is asked to demote n{Other}",
        DeviationKind.Remove => $"n{Server} is asked to remove n{Other}",
        DeviationKind.Replace => $"n{Server} is asked to replace n{Other} with its learners",
        DeviationKind.Die => $"n{Server} loses power for good",
        DeviationKind.Spill => $"n{Server} takes a snapshot, and keeps its entries only on its disk",
        DeviationKind.BusyLink => $"n{Server} notices that its link to n{Other} carries data",
        DeviationKind.RefuseEntry => $"n{Server} learns that a majority cannot read one of its entries",
        _ => $"{Kind}",
    };
}

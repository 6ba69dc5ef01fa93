using RaftKv.Consensus;
using RaftKv.Server;
using RaftKv.Wire;
using Xunit;
using static RaftKv.Server.HandOverCause;

namespace RaftKv.Parts.Server;

public sealed class SuccessorPolicyTests
{
    private static readonly DiskReport _ample = new(1000, DiskShortage.None);

    private static readonly VoterFacts _best = new(
        new NodeId(2), HasAnswered: true, Silence: 0, IsReachable: true, AnswersInTime: true, MemberCondition.Current,
        new LogIndex(9), HasCommittedEntries: true, _ample, IsShortOfMemory: false, Differs: false, Failures: 0,
        IsPauseOver: (true, true));

    // Each flaw weighs more than all later ones together.
    private static readonly (string Name, Func<VoterFacts, VoterFacts> Add)[] _flaws =
    [
        ("unreachable", voter => voter with { IsReachable = false }),
        ("differs", voter => voter with { Differs = true }),
        ("behind", voter => voter with { Condition = MemberCondition.Behind }),
        ("short of memory", voter => voter with { IsShortOfMemory = true }),
        ("has failed", voter => voter with { Failures = 1 }),
        ("reports no disk", voter => voter with { Disk = null }),
        ("answers late", voter => voter with { AnswersInTime = false }),
        ("lacks committed entries", voter => voter with { HasCommittedEntries = false }),
        ("less space", voter => voter with { Disk = voter.Disk is null ? null : _ample with { SurplusBytes = 999 } }),
        ("shorter log", voter => voter with { Match = new LogIndex(8) }),
    ];

    private static readonly Dictionary<string, (VoterFacts Voter, HandOverCause[] UnfitFor)> _examples = new()
    {
        ["without a flaw"] = (_best, []),
        ["has not answered"] = (_best with { HasAnswered = false }, Enum.GetValues<HandOverCause>()),
        ["silent"] = (_best with { Silence = 1 }, Enum.GetValues<HandOverCause>()),
        ["stuck"] = (_best with { Condition = MemberCondition.Stuck }, Enum.GetValues<HandOverCause>()),
        ["differs"] = (_best with { Differs = true }, Enum.GetValues<HandOverCause>()),
        ["has just failed"] = (_best with { IsPauseOver = (false, false) }, Enum.GetValues<HandOverCause>()),
        ["has failed a while ago"] = (_best with { IsPauseOver = (true, false) }, [Imbalance, AppliesSlowly]),
        ["short of space"] = (_best with { Disk = new(0, DiskShortage.Recent) }, [Imbalance, AppliesSlowly]),
        ["behind"] = (_best with { Condition = MemberCondition.Behind }, [Imbalance, MachineWaits]),
        ["lacks committed entries"] = (_best with { HasCommittedEntries = false }, [Imbalance, MachineWaits]),
    };

    public static TheoryData<string> Flaws => [.. _flaws.Select(flaw => flaw.Name)];

    public static TheoryData<string> Examples => [.. _examples.Keys];

    [Theory]
    [MemberData(nameof(Flaws))]
    public void A_flaw_weighs_more_than_all_later_ones(string name)
    {
        var flaws = _flaws.SkipWhile(flaw => flaw.Name != name).ToArray();
        var other = flaws.Skip(1).Aggregate(_best with { Id = new NodeId(3) }, (voter, flaw) => flaw.Add(voter));

        Assert.Equal(other.Id, SuccessorPolicy.Choose([flaws[0].Add(_best), other], cause: null));
    }

    [Theory]
    [MemberData(nameof(Examples))]
    public void The_cause_decides_who_is_fit(string example)
    {
        var (voter, unfitFor) = _examples[example];

        Assert.Equal(
            unfitFor,
            Enum.GetValues<HandOverCause>().Where(cause => SuccessorPolicy.Choose([voter], cause) == NodeId.None));
        Assert.Equal(voter.Id, SuccessorPolicy.Choose([voter], cause: null));
    }

    [Fact]
    public void A_leader_that_differs_may_choose_a_voter_that_does() => Assert.Equal(
        _best.Id, SuccessorPolicy.Choose([_best with { Differs = true }], ShortDisk, leaderDiffers: true));
}

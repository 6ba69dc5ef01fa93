using RaftKv.CoreRigs;
using Xunit;
using static RaftKv.CoreRigs.KvCommands;

namespace RaftKv.KeyValue.Tests;

/// <summary>Alarms in the state machine, in the log and in snapshots.</summary>
public sealed class AlarmTests
{
    private static readonly KvAlarm _noSpace = new(KvAlarmKind.NoSpace, ulong.MaxValue);
    private static readonly KvAlarm _corrupt = new(KvAlarmKind.Corrupt, 7);

    private readonly KvRig _rig = new(new KvOptions(), 1, Of(KvRequest.BeginHistory));
    private ulong _number;

    [Fact]
    public void NoSpace_refuses_what_contains_a_write_and_takes_no_revision()
    {
        var lease = Run(KvRequest.GrantLease(TimeSpan.FromMinutes(1))).Leases![0].Id;
        var (put, delete) = (KvRequest.Put("a", Bytes("1")), KvRequest.Delete("a"));
        var revision = Run(put).Revision;

        Assert.Equal(revision, Run(_noSpace.ToRequest(isRaised: true)).Revision);

        KvRequest[] refused =
        [
            put, KvRequest.Append("a", Bytes("1")), KvRequest.CompareAndSwap("a", null, default),
            KvRequest.GrantLease(TimeSpan.FromMinutes(1)), Either(delete, Either(put, delete)),
        ];
        Assert.All(refused, request => Assert.Equal(KvReason.NoSpace, Run(request).Refusal?.Reason));
        Assert.Equal((revision, "1", 1), (_rig.Machine.Revision, _rig.Value("a"), _rig.Machine.LeaseCount));
        KvRequest[] accepted =
        [
            Either(delete, delete), KvRequest.Compact(revision), KvRequest.RenewLease(lease),
            KvRequest.RevokeLease(lease), KvRequest.CompareAndSwap("\0raftkv/auth", null, default),
            _noSpace.ToRequest(isRaised: false), put,
        ];
        Assert.All(accepted, request => Assert.Equal(KvStatus.Ok, Run(request).Status));
    }

    [Fact]
    public void Corrupt_refuses_deletions_and_compactions_too()
    {
        var revision = Run(KvRequest.Put("a", Bytes("1"))).Revision;
        Run(_corrupt.ToRequest(isRaised: true));

        KvRequest[] refused = [KvRequest.Put("a", default), KvRequest.Delete("a"), KvRequest.Compact(revision)];

        Assert.All(refused, request => Assert.Equal(KvReason.Corrupt, Run(request).Refusal?.Reason));
        Assert.Equal("1", Text(Run(KvRequest.Get("a")).Value));
    }

    [Fact]
    public void A_retry_keeps_its_result_when_the_alarm_changes()
    {
        var (applied, refused) = (Put("a", "1", request: 1), Put("a", "2", request: 3));
        _rig.Apply(applied);
        _rig.Apply(Of(_noSpace.ToRequest(isRaised: true), number: 2));
        _rig.Apply(refused);
        Assert.Equal(KvStatus.Ok, _rig.Apply(applied).Status);
        _rig.Apply(Of(_noSpace.ToRequest(isRaised: false), number: 4));

        KvRig.Restore(_rig.Machine, _rig.Snapshot);

        Assert.Equal(KvReason.NoSpace, _rig.Apply(refused).Refusal?.Reason);
        Assert.Equal("1", _rig.Value("a"));
    }

    [Fact]
    public void Snapshots_have_the_alarms_and_the_released_form_without_them()
    {
        var (before, hash) = (_rig.Snapshot, _rig.Machine.StateHash);
        Leader(_corrupt.ToRequest(isRaised: true));
        Leader(_noSpace.ToRequest(isRaised: true));
        var raised = _rig.Changes;
        Assert.NotEqual(hash, _rig.Machine.StateHash);
        Leader(_corrupt.ToRequest(isRaised: false));
        Leader(_noSpace.ToRequest(isRaised: false));
        var disarmed = _rig.Changes;

        var copy = new KvStateMachine(new KvOptions());
        KvRig.RestoreParts(copy, [before, raised]);
        Assert.Equal([_noSpace, _corrupt], copy.Alarms.Raised);
        KvRig.RestoreParts(copy, [before, raised, disarmed]);
        Assert.Empty(copy.Alarms.Raised);
        Assert.Equal(before, _rig.Snapshot);
    }

    [Fact]
    public void The_number_of_alarms_is_limited()
    {
        for (var member = 0UL; member < KvAlarms.MaxCount; member++)
            Assert.True(Leader((_noSpace with { Member = member }).ToRequest(isRaised: true)).Succeeded);

        Assert.Equal(KvReason.TooManyAlarms, Run(_noSpace.ToRequest(isRaised: true)).Refusal?.Reason);
        Assert.True(Run((_noSpace with { Member = 0 }).ToRequest(isRaised: false)).Succeeded);
    }

    [Fact]
    public void An_unknown_alarm_gets_neither_into_the_log_nor_out_of_it()
    {
        var unknown = new KvAlarm((KvAlarmKind)3, 1).ToRequest(isRaised: true);

        Assert.NotNull(KvLimits.Default.Problem(unknown));
        Assert.NotNull(_rig.Machine.WhyUnreadable(KvCommandCodec.Encode(Of(unknown))));
    }

    [Fact]
    public void Compacting_to_a_deletion_frees_its_values_for_the_quota()
    {
        Run(KvRequest.Put("a", new byte[10_000]));
        var revision = Run(KvRequest.Delete("a")).Revision;
        Assert.InRange(_rig.Machine.CompactableBytes, 10_000, 10_100);

        Run(KvRequest.Compact(revision));

        Assert.Equal(0, _rig.Machine.CompactableBytes);
    }

    private static KvRequest Either(KvRequest then, KvRequest otherwise) =>
        KvRequest.Transact(new KvTransaction([], [then], [otherwise]));

    private KvResult Run(KvRequest request) => _rig.Apply(Of(request, number: ++_number, first: _number));

    private KvResult Leader(KvRequest request) => _rig.Apply(Of(request, client: 0));
}

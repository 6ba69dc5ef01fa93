using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Scheduling;

namespace RaftKv.Server;

/// <summary>Puts commands into the log, and turns their outcomes into replies. It is the only part that does.</summary>
/// <remarks>
/// A client's write comes through <see cref="RequestsInProgress"/>, which lets a retry join its first attempt. The
/// leader's own commands come directly. <see cref="ApplyLagMonitor"/> may refuse a command,
/// <see cref="CommandStamper"/> completes it, and <see cref="WriteAdmission"/> judges its space. Then the replica takes
/// over until the command is applied.
/// </remarks>
internal sealed class KvProposer(
    Replica<KvResult> replica, KvStateMachine machine, ApplyLagMonitor lag, CommandStamper stamper, ProposalWindow room,
    WriteAdmission admission, MemoryWarnings warnings, LiveSettings settings, RefusalCounts refusals, Referral referral,
    UpgradeGates upgrades, ClassMemory? classMemory)
{
    private readonly BackgroundJob _noSpaceAlarm = new(replica.Background);

    /// <summary>Proposes a valid command as the leader.</summary>
    public async ValueTask<KvReply> ProposeAsync(KvCommand command)
    {
        // This gate stands here because the leader's own commands do not pass the router.
        if (upgrades.WhyTooNew(command.Request) is { } tooNew)
            return tooNew;
        if (lag.Refuses(command.Request))
            return refusals.Busy(RefusalCause.ApplyLag, "the leader is still applying earlier writes");

        command = stamper.Stamp(command);
        var verdict = admission.Judge(command);
        if (verdict is not AdmittedWrite write)
            return (KvReply)verdict.Value!;
        if (write is { RaisesAlarm: true, Full.Node: var member })
            RaiseNoSpace(member);

        // The replica would refuse it, too, but only after each retry has been encoded.
        if (replica.WhyBusy is var (cause, text))
        {
            replica.Proposals.CountFailed();
            var isForDisk = write.Full?.Resource == KvResource.Disk;
            return isForDisk ? admission.RefuseAttempt(write) : refusals.Busy(cause, text);
        }

        var bytes = KvCommandCodec.Encode(write.Command);
        // The options are checked against the size of a message, but etcd's requests can be larger.
        if (KvProblem.IfAbove(replica.MaxCommandBytes, bytes.Length, KvReason.CommandTooLarge) is { } tooLarge)
            return new KvReply(tooLarge.ToResult());

        if (Assertions.AreOn && replica is { HasWaiting: false, IsStopped: false } && admission.HasReservations)
            throw Assertions.Failed("memory is reserved for writes, but no proposal waits");
        var lane = WriteLanes.Of(command.Request);
        var length = bytes.Length;
        room.Take(lane, length);
        admission.Reserve(write);
        var outcome = await replica.ProposeCheckedAsync(bytes, command.Trace);
        admission.Release(write);
        room.Release(lane, length);
        return ReplyTo(write, outcome);
    }

    /// <summary>Proposes an alarm as the leader, unless it is raised. All members must know alarms.</summary>
    public async Task RaiseAsync(KvAlarmKind kind, NodeId member)
    {
        var alarm = new KvAlarm(kind, settings.AlarmIdOf(member));
        if (!machine.Alarms.Raised.Contains(alarm))
            await ProposeAsync(new KvCommand(alarm.ToRequest(isRaised: true), default, new(1), new(1)));
    }

    /// <summary>Proposes the alarm at once, so that it precedes the write which it must refuse.</summary>
    private void RaiseNoSpace(NodeId member) => _noSpaceAlarm.Start(_ => RaiseAsync(KvAlarmKind.NoSpace, member));

    private KvReply ReplyTo(AdmittedWrite write, in ProposalOutcome<KvResult> outcome)
    {
        if (outcome.Status == ProposalStatus.Busy)
            refusals.Add(replica.WhyBusy?.Cause ?? RefusalCause.WriteQueue);
        if (outcome.Status != ProposalStatus.Applied)
            return outcome.ToReply(referral);
        if (outcome.Result.Status == default)
            throw new InvariantViolationException(
                "every command has a result", $"{write.Command.Operation} was applied without one");
        var result = admission.Explain(write, outcome.Result);
        result = classMemory?.Explain(result) ?? result;
        warnings.WarnIfRefused(result);
        return new KvReply(result);
    }
}

using System.Text;
using Microsoft.Extensions.Logging;
using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>
/// Makes this server's state the truth for all, at the operator's request. It takes the lead, stops the calls, and
/// sends its state through the log. So the step has one place among the commands, also in a replay.
/// </summary>
internal sealed partial class ClassTrust(
    Replica<KvResult> replica, KvStateMachine machine, KvProposer proposer, ClassMembers members,
    MemberChannels channels, Referral referral, TimeProvider time, ILogger log)
{
    private const int PieceBytes = 256 * 1024;

    /// <summary>The election timeouts for the hand-over, and for each piece.</summary>
    private const int TimeoutsOfStep = 30;

    private static readonly KvReply _running = new(KvStatus.Busy, "the servers take over the trusted state");

    // The last request, by the number that its retries repeat, and its answer.
    private (ClientId Asker, KvReply Reply)? _done;

    /// <summary>Whether calls must wait, and this server must keep the lead.</summary>
    public bool IsRunning { get; private set; }

    public KvReply? Refusal => IsRunning && Leads ? _running : null;

    private Raft Raft => replica.Raft;

    private ClassState State => machine.State.Class;

    private bool Leads => Raft.Role == Role.Leader && !replica.IsStopped;

    /// <summary>Sends the client to the server that it names, where it retries until the work is done.</summary>
    public KvReply Answer(KvCommand request)
    {
        if (_done is var (asker, reply) && asker == request.ClientId)
            return reply;
        if (replica.IsStopped || Raft.IsBlank)
            return referral.To(NodeId.None);
        if (TrustRequest.ServerOf(request.Request) is not { } id)
            return Failure("the request names no server");
        // Only the leader is sure of the members.
        if (!Raft.Configuration.IsVoter(id))
            return Leads ? Failure($"{id.Name} is no voter of this cluster") : referral.To(Raft.Leader);
        if (id != Raft.Id)
            return referral.To(id);
        if (!IsRunning)
        {
            IsRunning = true;
            replica.Background.Run(async stopping =>
            {
                _done = (request.ClientId, await RunAsync(stopping));
                IsRunning = false;
            });
        }

        return _running;
    }

    [LoggerMessage(LogLevel.Warning, "{Outcome}")]
    private static partial void LogOutcome(ILogger logger, string outcome);

    private static KvReply Failure(string cause) => new(KvStatus.Rejected, cause);

    private async Task<KvReply> RunAsync(CancellationToken stopping)
    {
        if (!await RetryAsync(TryLeadAsync, stopping))
            return Failure($"{Raft.Id.Name} has not become the leader; check that a majority runs");
        var term = Raft.Term;
        // The calls that are under way belong to the state.
        if (!await ApplyAsync(LeaderCalls.Confirm, term, stopping))
            return Interrupted();
        if (!State.IsUsed)
            return Failure($"{State.Name} has run no command yet");
        var (state, difference) = (State, State.Comparison.Difference);
        var (commands, digest, version) = (state.Commands, state.Digest, state.Version);
        var (image, problem) = await state.Object.CopyAsync(version);
        if (image is null)
            return Failure($"no snapshot can store the state of {Raft.Id.Name}: {problem}");

        var bytes = image.Join();
        var whole = new TrustedState(version.Number, commands, digest, image.OldestReader, bytes.Length);
        var settled = state.Comparison.SettledAt;
        var most = Math.Min(PieceBytes, replica.MaxCommandBytes / 2);
        var offset = 0;
        do
        {
            var piece = new StatePiece(whole, offset, bytes.Slice(offset, Math.Min(most, bytes.Length - offset)));
            if (!await ApplyAsync(LeaderCalls.State with { Value = piece.Encode() }, term, stopping))
                return Interrupted();
            offset += piece.Bytes.Length;
        }
        while (offset < bytes.Length);

        if (state.Comparison.SettledAt == settled)
            return Interrupted();
        var outcome = Describe(difference, commands);
        LogOutcome(log, outcome);
        return new KvReply(new KvResult(KvStatus.Ok, Encoding.UTF8.GetBytes(outcome)));
    }

    private KvReply Interrupted() => Failure($"{Raft.Id.Name} was interrupted, and nothing is lost; run this again");

    private string Describe(ClassDifference? difference, long commands)
    {
        var results = difference is { FirstCall: > 0 and var first } && first <= commands
            ? $"The callers of the commands {first} to {commands} may have got other results than this state has."
            : "It has the results that the callers of those commands got.";
        var queries = difference is { FirstCall: > 0 } ? " Earlier queries may have seen other values." : "";
        return $"All servers take the state of {State.Name} from {Raft.Id.Name}, with all {commands} commands. "
            + results + queries;
    }

    private async Task<bool> TryLeadAsync()
    {
        if (!Leads && Raft.Configuration.Find(Raft.Leader) is { } leader)
            await channels.AskForLeadAsync(leader, Raft.Options.MemberCallTimeout);
        return Leads && members.HasAskedAll && Raft.Log.Contains(replica.Applied, Raft.Term);
    }

    private async Task<bool> ApplyAsync(KvRequest call, Term term, CancellationToken stopping)
    {
        var status = KvStatus.Busy;
        await RetryAsync(TryAsync, stopping);
        return status == KvStatus.Ok;

        async Task<bool> TryAsync()
        {
            status = Leads && Raft.Term == term
                ? (await proposer.ProposeAsync(new KvCommand(call, default, new RequestId(1), new RequestId(1)))).Status
                : KvStatus.NotLeader;
            return status != KvStatus.Busy;
        }
    }

    private async Task<bool> RetryAsync(Func<Task<bool>> step, CancellationToken stopping)
    {
        var began = time.GetTimestamp();
        while (!await step())
        {
            if (time.GetElapsedTime(began) > Raft.Options.ElectionTimeout * TimeoutsOfStep)
                return false;
            await Task.Delay(Raft.Options.HeartbeatInterval, time, stopping);
        }

        return true;
    }
}

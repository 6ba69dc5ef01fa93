using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Cancels each kind of call while its server is silent, or disposes its Clerk. The call must end at once, name that
/// cause, and admit whether it may have taken effect.
/// </summary>
internal sealed class AbandonDrill(Rig rig)
{
    private int _openAttempts;

    public async Task RunAsync()
    {
        MemberChange[] removal = [new(MemberChangeKind.Remove, new NodeId(2))];
        await AbandonAsync("a read", async (clerk, stop) => await clerk.GetAsync("k", stop));
        await AbandonAsync("a lock", async (clerk, stop) => await clerk.LockAsync("k", cancellationToken: stop));
        await AbandonAsync("a list of members", async (clerk, stop) => await clerk.GetMembersAsync(stop));
        await AbandonAsync(
            "a backup", async (clerk, stop) => await clerk.ReadSnapshotAsync("n1", stop).FirstAsync(default));
        await AbandonAsync("a write", async (clerk, stop) => await clerk.PutAsync("k", "v", stop), isInDoubt: true);
        await AbandonAsync(
            "a change of members",
            (clerk, stop) => clerk.Administration.AdministerAsync(new MembershipRequest(removal, false), stop),
            isInDoubt: true);
        await AbandonInNodeAsync();
    }

    /// <summary>A Clerk inside a node calls its own server directly, with the same ends as over a connection.</summary>
    private async Task AbandonInNodeAsync()
    {
        var silence = new TaskCompletionSource<KvReply>();
        using var connection = new ScriptedChannel("n1", AnswerAsync);
        using var channel = new LocalChannel(rig.Platform, _ => new(silence.Task), connection);
        using var stop = new CancellationTokenSource();
        var get = LabCluster.Command(KvRequest.Get("k"));
        var began = rig.Now;
        var cancelled = channel.CallAsync(get, Rig.Moment * 2, stop.Token);
        var timedOut = await channel.CallAsync(get, Rig.Moment, stop.Token);
        rig.Equal("the end of a call inside a node", timedOut.Outcome, RpcOutcome.TimedOut);
        rig.Equal("its wait", rig.Now - began, Rig.Moment);
        stop.Cancel();
        rig.Equal("that of a cancelled one", (await cancelled).Outcome, RpcOutcome.Cancelled);
        var late = await channel.CallAsync(get, Rig.Moment, stop.Token);
        rig.Equal("that of one after the cancellation", late.Outcome, RpcOutcome.NotSent);
    }

    private async Task AbandonAsync(string what, Func<Clerk, CancellationToken, Task> call, bool isInDoubt = false)
    {
        var options = new ClerkOptions { ClusterId = "c", Endpoints = ["n1"] };
        using var clerk = new Clerk(rig.Platform, options, (_, server, _) => new ScriptedChannel(server, AnswerAsync));
        using var stop = new CancellationTokenSource();
        var calling = Rig.FailureOfAsync(() => call(clerk, stop.Token));
        await rig.SleepAsync(Rig.Moment);
        var cancels = rig.OneIn(2);
        if (cancels)
            stop.Cancel();
        else
            clerk.Dispose();
        await rig.UntilAsync($"abandoning {what}", () => calling.IsCompleted && _openAttempts == 0, Rig.Moment);

        var failure = await calling;
        rig.Equal($"whether {what} is in doubt", failure is ClerkOutcomeUnknownException, isInDoubt);
        var cause = isInDoubt ? failure!.InnerException : failure;
        var isNamed = cancels ? cause is OperationCanceledException : cause is ObjectDisposedException;
        rig.Require(isNamed, $"{what} ends with '{cause?.Message}'");
    }

    private async Task<RpcResult> AnswerAsync(ScriptedCall call)
    {
        var session = new KvSession(new ClientId(1), TimeSpan.FromHours(1));
        if (call.Request is KvCommand { Operation: KvOperation.OpenSession or KvOperation.CloseSession })
            return RpcResult.Replied(new KvReply(new KvResult(KvStatus.Ok) { Session = session }));
        var stopped = new TaskCompletionSource();
        using var registration = call.Stop.Register(stopped.SetResult);
        _openAttempts++;
        await stopped.Task;
        _openAttempts--;
        return RpcResult.Failed(RpcOutcome.Cancelled, "cancelled");
    }
}

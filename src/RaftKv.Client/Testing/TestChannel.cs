using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rpc;

namespace RaftKv.Client;

/// <summary>The connection of one Clerk to a <see cref="TestStore"/>. Use it on the loop only.</summary>
/// <remarks>The function <c>fault</c> says why the server has stopped, if it has.</remarks>
internal sealed class TestChannel(
    NodePlatform platform, Func<KvCommand, ValueTask<KvReply>> server, Func<string?> fault) : IKvChannel
{
    private const string Disconnected = "the test has disconnected this Clerk";

    /// <summary>Null while the Clerk is disconnected.</summary>
    private LocalCalls? _calls = new(platform);

    public bool IsOpen => _calls is not null;

    /// <summary>Whether the connection breaks when the next write of keys has reached the server.</summary>
    public bool LosesNextAnswer { get; set; }

    public void Reconnect() => _calls ??= new LocalCalls(platform);

    public void Disconnect()
    {
        var open = _calls;
        _calls = null;
        open?.Dispose();
    }

    public Task<RpcResult> CallAsync(KvCommand command, CallTimeout timeout, CancellationToken cancellationToken)
    {
        if (cancellationToken.IsCancellationRequested)
            return Failed(RpcOutcome.NotSent, "cancelled before it was sent");
        if (fault() is { } reason)
            return Failed(RpcOutcome.Refused, reason);
        if (_calls is null)
        {
            // A retry waits for the test's time. At the end of an `await using`, nobody would advance it.
            var isCleanUp = command.Operation is KvOperation.RevokeLease or KvOperation.CloseSession;
            return Failed(isCleanUp ? RpcOutcome.Refused : RpcOutcome.NotSent, Disconnected);
        }

        var answer = RefuseAfterFaultAsync(_calls.WaitAsync(server(command), timeout, cancellationToken));
        if (!LosesNextAnswer || !WritesKeys(command.Request))
            return answer;
        LosesNextAnswer = false;
        Disconnect();
        return Failed(RpcOutcome.ConnectionLost, Disconnected);
    }

    public Task<RpcResult> CallAsync(
        AdministrationRequest request, CallTimeout timeout, CancellationToken cancellationToken) =>
        Failed(RpcOutcome.NotSent, "a test store has no network");

    // There is no other leader.
    public void AbandonCommands()
    {
    }

    public void Dispose() => Disconnect();

    /// <summary>A stopped server never comes back, and a retry would wait for the test's time.</summary>
    private async Task<RpcResult> RefuseAfterFaultAsync(Task<RpcResult> call)
    {
        var result = await call;
        return fault() is { } reason ? RpcResult.Failed(RpcOutcome.Refused, reason) : result;
    }

    private static bool WritesKeys(KvRequest request) =>
        !request.IsReadOnly && (request.CanBePart || request.Traits.HasKey);

    private static Task<RpcResult> Failed(RpcOutcome outcome, string reason) =>
        Task.FromResult(RpcResult.Failed(outcome, reason));
}

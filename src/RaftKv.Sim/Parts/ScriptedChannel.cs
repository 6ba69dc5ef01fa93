using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;

namespace RaftKv.Sim.Parts;

/// <summary>A Clerk's channel whose calls a drill answers.</summary>
internal sealed class ScriptedChannel(string address, Func<ScriptedCall, Task<RpcResult>> answer) : IKvChannel
{
    public string Address => address;

    public bool IsOpen { get; init; } = true;

    public TimeSpan TimeToOpen { get; init; }

    public bool IsDisposed { get; private set; }

    public Task<RpcResult> CallAsync(KvCommand command, TimeSpan timeout, CancellationToken cancellationToken) =>
        answer(new ScriptedCall(this, command, timeout, cancellationToken));

    public Task<RpcResult> CallAsync(
        AdministrationRequest request, TimeSpan timeout, CancellationToken cancellationToken) =>
        answer(new ScriptedCall(this, request, timeout, cancellationToken));

    public void AbandonCommands()
    {
    }

    public void Dispose() => IsDisposed = true;
}

/// <summary>One attempt of a Clerk, with a command or an administrator's request.</summary>
internal sealed record ScriptedCall(ScriptedChannel Channel, object Request, TimeSpan Timeout, CancellationToken Stop);

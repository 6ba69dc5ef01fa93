using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Checks.Etcd;

namespace RaftKv.Sim.Clients.Etcd;

/// <summary>The calls of the services Lock and Election. Both use the same names, as they may in etcd.</summary>
internal sealed class LockOperations(Operation operation)
{
    private readonly ByteString _name = Names[operation.OneIn(4) ? 1 : 0];

    public static IReadOnlyList<ByteString> Names { get; } =
        [ByteString.CopyFromUtf8("x"), ByteString.CopyFromUtf8("y")];

    public Task RunAsync() => operation.Choose(10) switch
    {
        0 => operation.CallAsync(new LeaderRequest { Name = _name }),
        1 or 2 => operation.InBackground(Activity.Observer, ObserveAsync),
        _ => operation.InBackground(Activity.Lock, () => HoldAsync(operation.Notes.Settings.StrikesWaiters)),
    };

    private async Task HoldAsync(bool mayStrike)
    {
        var lease = operation.Choose(8) switch
        {
            < 3 => 0,
            3 => operation.Recent(operation.Notes.Leases, 2),
            _ => await new LeaseOperations(operation).GrantAsync(),
        };
        var login = await operation.LogInAsync();
        var call = operation.Open(
            operation.OneIn(2)
                ? new LockRequest { Name = _name, Lease = lease }
                : new CampaignRequest { Name = _name, Lease = lease, Value = NewValue() },
            login);
        if (operation.OneIn(2))
            await operation.Client.EndAsync(call, operation.Client.ElectionTimeout * operation.Pick(0.1, 1, 4));
        else
            await WaitPatientlyAsync(call);
        if (call.Exchange.Response is not { } response)
            return;
        if (mayStrike && !operation.Notes.HaveFaultsEnded && operation.OneIn(2))
            await StrikeRivalAsync();
        await operation.PauseAsync(operation.Pick(0.2, 0.2, 3));
        var leader = (response as CampaignResponse)?.Leader;
        if (leader is not null && operation.OneIn(2))
            await operation.CallAsync(new ProclaimRequest { Leader = leader, Value = NewValue() }, login);
        // Some owners leave their key to the end of its lease.
        if (lease != 0 && operation.OneIn(10))
            return;
        IMessage release = lease != 0 && operation.OneIn(5) ? new LeaseRevokeRequest { ID = lease }
            : leader is null ? new UnlockRequest { Key = ((LockResponse)response).Key }
            : new ResignRequest { Leader = leader };
        for (var tries = 0; tries < 3 && (await operation.CallAsync(release, login)).IsUnknown; tries++)
            await operation.PauseAsync(0.5);
        if (leader is not null && operation.OneIn(4))
        {
            await operation.CallAsync(operation.Pick<IMessage>(
                new ProclaimRequest { Leader = leader, Value = NewValue() }, new ResignRequest { Leader = leader },
                new ResignRequest(), new ResignRequest { Leader = new() }, new UnlockRequest()));
        }
    }

    /// <summary>Lets another caller queue behind the owner, and strikes it or any other waiter.</summary>
    private async Task StrikeRivalAsync()
    {
        await operation.InBackground(Activity.Lock, () => HoldAsync(mayStrike: false));
        await operation.PauseAsync(0.3);
        await new WaiterLosses(operation, Line.Named(_name)).StrikeAsync();
    }

    /// <summary>Waits without a deadline. A member owes an answer when it is the caller's turn.</summary>
    private async Task WaitPatientlyAsync(ClientCall call)
    {
        var notes = operation.Notes;
        await operation.Client.UntilAsync(
            () => call.Exchange.HasEnded || (notes.HaveFaultsEnded && notes.Members.IsOutside(call.Exchange.Member)));
        call.Cancel();
    }

    private async Task ObserveAsync()
    {
        var login = await operation.LogInAsync();
        var stream = operation.Open(new LeaderRequest { Name = _name }, login, MethodPaths.Observe);
        _ = operation.Client.EndAsync(stream, operation.Client.ElectionTimeout * operation.Pick(2, 12));
        while (await stream.ReadAsync() is not null)
            await operation.PauseAsync(operation.Pick(0, 0, 1));
    }

    private ByteString NewValue() => ByteString.CopyFromUtf8(operation.NewText());
}

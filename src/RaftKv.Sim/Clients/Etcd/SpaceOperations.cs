using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Settings;
using AlarmAction = RaftKv.Etcd.Protocol.AlarmRequest.Types.AlarmAction;

namespace RaftKv.Sim.Clients.Etcd;

/// <summary>Fills the store, raises alarms, and gets out of them as etcd's manual says.</summary>
/// <param name="client">The client.</param>
/// <param name="call">Makes a call.</param>
internal sealed class SpaceOperations(EtcdClient client, Func<IMessage, Task<Exchange>> call)
{
    /// <summary>The election time-outs in which a cluster without faults raises its alarm or compacts.</summary>
    private const int Timeouts = 40;

    private readonly Notes _notes = client.Notes;

    public static DeleteRangeRequest BallastDeletion =>
        new() { Key = ByteString.CopyFromUtf8("b"), RangeEnd = ByteString.CopyFromUtf8("c") };

    /// <summary>Runs a random operation while there are faults.</summary>
    public static async Task RunAsync(Operation operation)
    {
        var space = new SpaceOperations(operation.Client, request => operation.CallAsync(request, Login.Root));
        var kind = operation.Pick(AlarmType.Nospace, AlarmType.Nospace, AlarmType.Corrupt);
        var alarm = new AlarmRequest { Action = (AlarmAction)operation.Choose(3), Alarm = kind };
        if (alarm.Action != AlarmAction.Get)
            alarm.MemberID = operation.Pick(0UL, ulong.MaxValue);
        var fills = operation.Notes.Settings.Space!.QuotaBytes > 0 && !operation.OneIn(3);
        var first = await operation.CallAsync(fills ? Ballast(0) : alarm, Login.Root);
        if (fills && operation.Notes.Settings.Space.FillsQuota && !operation.OneIn(4))
            first = await FillQuotaAsync(operation, first);
        if (!AlarmCheck.IsRefused(first) && (fills || alarm.Action != AlarmAction.Activate))
            return;
        await operation.CallAsync(new StatusRequest(), Login.Root);
        await operation.PauseAsync(1);
        await space.RecoverAsync();
    }

    /// <summary>Frees space and disarms all alarms.</summary>
    public async Task RecoverAsync()
    {
        await DisarmAsync(AlarmType.Corrupt);
        var deletion = await call(BallastDeletion);
        var revision = deletion.Response?.Header.Revision ?? 0;
        for (var waits = 0; waits < Timeouts && _notes.Witness.Revision < revision; waits++)
            await client.WaitAsync(client.ElectionTimeout / 8);
        if (_notes.Witness.Revision > 1)
            await call(new CompactionRequest { Revision = _notes.Witness.Revision });
        await call(new DefragmentRequest());
        await DisarmAsync(AlarmType.None);
    }

    /// <summary>Fills the store after the faults, with history or with keys, and makes room again.</summary>
    public async Task FillAsync(ScenarioRun run)
    {
        if (_notes.Settings.Space is not { QuotaBytes: > 0 and var quota, UnlikeServers: 0 } space || space.Compacts())
            return;
        await RecoverAsync();
        var step = _notes.Revision % 2;
        for (var puts = 0; !AlarmCheck.IsRefused(await call(Ballast(puts * step))); puts++)
        {
            if (puts * SpaceSettings.BallastBytes <= quota)
                continue;
            run.Fail(EtcdProperties.Quota, $"the store takes {puts + 1} large values, although its quota is {quota}");
            return;
        }

        for (var waits = 0; (await ListAsync(AlarmType.Nospace)).Count == 0; waits++)
        {
            if (waits == Timeouts)
            {
                run.Fail(EtcdProperties.Quota, "the store refuses writes, but raises no alarm");
                return;
            }

            await client.WaitAsync(client.ElectionTimeout);
            await call(Ballast(0));
        }

        await client.InsistAsync(Ballast(0));
    }

    /// <summary>Waits after the faults until the leader has compacted as much as the settings allow.</summary>
    public async Task AwaitCompactionAsync(ScenarioRun run)
    {
        if (_notes.Settings.Space is not { UnlikeServers: 0 } space || !space.Compacts())
            return;
        var due = _notes.FinalRevision - space.KeepRevisions;
        for (var waits = 0; waits < Timeouts && _notes.Space.Compacted < due; waits++)
            await client.WaitAsync(client.ElectionTimeout);
        if (_notes.Space.Compacted < due)
            run.Fail(EtcdProperties.Retention, $"history begins at revision {_notes.Space.Compacted}, not at {due}");
    }

    /// <summary>Goes on writing large values until one fails. Different keys fill a store that compacts, too.</summary>
    /// <returns>The last call.</returns>
    private static async Task<Exchange> FillQuotaAsync(Operation operation, Exchange last)
    {
        var mostValues = operation.Notes.Settings.Space!.QuotaBytes / SpaceSettings.BallastBytes;
        var step = operation.Choose(2);
        for (var puts = 1; puts <= mostValues && last.Error is null; puts++)
            last = await operation.CallAsync(Ballast(puts * step), Login.Root);
        return last;
    }

    private static PutRequest Ballast(long number) =>
        KeyRequests.Put($"ballast{number}", new string('.', SpaceSettings.BallastBytes));

    private async Task<IList<AlarmMember>> ListAsync(AlarmType kind) =>
        (await call(new AlarmRequest { Alarm = kind })).Response is AlarmResponse list ? list.Alarms : [];

    private async Task DisarmAsync(AlarmType kind)
    {
        foreach (var alarm in await ListAsync(kind))
            await call(
                new AlarmRequest { Action = AlarmAction.Deactivate, Alarm = alarm.Alarm, MemberID = alarm.MemberID });
    }
}

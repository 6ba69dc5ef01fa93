using Google.Protobuf;
using RaftKv.KeyValue;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients.Etcd;

/// <summary>A client process. Use it on its host's loop.</summary>
internal sealed class EtcdClient(SimNode host, Notes notes)
{
    /// <summary>Calls of other clients may still arrive, and fill the store or raise an alarm again.</summary>
    private const int MostRecoveries = 5;

    private int _calls;
    private int _member = host.Index;

    public Notes Notes => notes;

    public SimNode Host => host;

    /// <summary>The member that the client uses until <see cref="ChangeMember"/>.</summary>
    public int Member => _member % notes.Members.Hosts.Count;

    public TimeSpan ElectionTimeout => notes.Configuration.ElectionTimeout;

    /// <summary>How long a call that the client repeats may wait for one member.</summary>
    public TimeSpan AttemptTimeout { get; set; } = notes.Configuration.ElectionTimeout * 8;

    public void ChangeMember() => _member = Member + 1;

    /// <summary>Begins a call. Its method is that of the request, unless a path names another one.</summary>
    public ClientCall Open(IMessage request, int member, Login? login, bool requiresLeader, string? path = null)
    {
        var exchange = new Exchange($"{host.Name}.{++_calls}", member, path ?? MethodPaths.Of(request))
        {
            Login = login,
            RequiresLeader = requiresLeader,
        };
        notes.Calls.Add(exchange);
        return new ClientCall(notes.World, host, notes.Members, exchange, request) { Received = notes.Learn };
    }

    /// <summary>Waits for the end of a call, and gives it up after some time.</summary>
    public Task<Exchange> EndAsync(ClientCall call, TimeSpan deadline)
    {
        notes.World.After(deadline, call.Cancel);
        return call.EndAsync();
    }

    /// <summary>Like <c>RepeatAsync</c>, but frees space and disarms alarms if they refuse the call.</summary>
    public async Task<Exchange> InsistAsync(IMessage request)
    {
        var sessionsEnd = notes.World.Now + (2 * KvLimits.Default.SessionTimeout);
        for (var recoveries = 0; ; recoveries++)
        {
            var call = await RepeatAsync(request);
            if (!AlarmCheck.IsRefused(call))
                return call;
            // The session of a member that has crashed keeps the values of its last results until it expires.
            if (recoveries == MostRecoveries && notes.Members.DoSessionsKeepBallast && notes.World.Now < sessionsEnd)
            {
                await WaitAsync(TimeSpan.FromSeconds(5));
                recoveries--;
            }

            if (recoveries == MostRecoveries)
            {
                notes.World.Fail(
                    EtcdProperties.Quota, $"{call} fails with \"{call.Error!.Text}\" after {recoveries} recoveries");
                return call;
            }

            await new SpaceOperations(this, RepeatAsync).RecoverAsync();
        }
    }

    /// <summary>Repeats a call as root, at one member after the other, until its outcome is known.</summary>
    public Task<Exchange> RepeatAsync(IMessage request) => RepeatAsync(request, Login.Root);

    public async Task<Exchange> RepeatAsync(IMessage request, Login? login)
    {
        while (true)
        {
            var call = await EndAsync(Open(request, Member, login, requiresLeader: true), AttemptTimeout);
            if (AlarmCheck.IsRefused(call)
                || (!call.IsUnknown && call.Error?.Code != (int)RaftKv.Etcd.Calls.GrpcStatus.ResourceExhausted))
                return call;
            ChangeMember();
            await WaitAsync(ElectionTimeout / 4);
        }
    }

    /// <summary>Waits in true time, so that a plan can repeat the run.</summary>
    public Task WaitAsync(TimeSpan duration)
    {
        var end = new TaskCompletionSource();
        notes.World.After(duration, end.SetResult);
        return end.Task;
    }

    /// <summary>Waits until a condition holds.</summary>
    public async Task UntilAsync(Func<bool> condition)
    {
        while (!condition())
            await WaitAsync(ElectionTimeout / 8);
    }
}

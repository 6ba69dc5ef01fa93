using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients.Etcd;

/// <summary>
/// One incident of a client: a call, or a few that belong together. It has its own random choices, so it stays the same
/// when other operations are removed.
/// </summary>
internal sealed class Operation(EtcdClient client, Incident incident)
{
    private const int MostOfOneActivity = 4;

    private readonly IDecisions _choose = client.Notes.World.Decisions.Stream(incident);
    private int _values;

    public EtcdClient Client => client;

    public Notes Notes => client.Notes;

    /// <summary>A lease id that no other operation has, and that no server chooses.</summary>
    public long OwnLeaseId => ((incident.Lane * 1_000_000L) + incident.Number)
        * (Notes.Settings.HasAllKeys && incident.Number % 2 == 0 ? -1 : 1);

    /// <summary>The member that gets all further calls; null: each call draws one.</summary>
    public int? Member { get; set; }

    public int Choose(int exclusiveMax) => _choose.Choose("etcd", exclusiveMax);

    public bool OneIn(int count) => Choose(count) == count - 1;

    public T Pick<T>(params ReadOnlySpan<T> values) => values[Choose(values.Length)];

    public T Weighted<T>(params (int Weight, T Value)[] choices) => Swarm.Weighted(_choose, "etcd", choices);

    /// <summary>One of the last items of a list; the default if there is none.</summary>
    public T? Recent<T>(List<T> items, int count) =>
        Choose(count) is var back && items.Count > 0 ? items[^(1 + (back % items.Count))] : default;

    /// <summary>A text that nobody else writes.</summary>
    public string NewText() => $"{incident.Lane}.{incident.Number}.{++_values}";

    /// <summary>Mostly a revision near the present. Now and then it is far behind, or in the future.</summary>
    public long Revision() => OneIn(5) ? OldestRevision() : Math.Max(1, Notes.Revision + 2 - Choose(Pick(4, 10, 40)));

    /// <summary>The revision of the last compaction, or one of its neighbours.</summary>
    public long OldestRevision() => Math.Max(1, Notes.Space.Compacted + Pick(-1, 0, 0, 1));

    /// <summary>The lease for a put: none, a recent one, or one that does not exist.</summary>
    public long Lease() => OneIn(3) ? OneIn(20) ? Pick(OwnLeaseId, -1) : Recent(Notes.Leases, 4) : 0;

    /// <summary>Waits for a random time, whose mean is a share of an election time-out.</summary>
    public Task PauseAsync(double timeouts) =>
        client.WaitAsync(_choose.Exponential("pause", client.ElectionTimeout * timeouts));

    /// <summary>Makes a unary call as any user.</summary>
    public async Task<Exchange> CallAsync(IMessage request) => await CallAsync(request, await LogInAsync());

    public async Task<Exchange> CallAsync(IMessage request, Login? login, string? path = null)
    {
        var latency = Notes.Configuration.Faults.Latency + Notes.Configuration.Faults.FlushLatency;
        var deadline = OneIn(20) ? latency * Choose(6) : client.ElectionTimeout * Pick(1, 2, 6);
        var call = await client.EndAsync(Open(request, login, path), deadline);
        if (call.Error?.Code == Oracle.EtcdError.Unauthenticated && login is { Token: not null }
            && Notes.Logins[login.User] == login)
            Notes.Logins[login.User] = login with { Token = null };
        if (call.IsUnknown)
            await PauseAsync(0.3);
        return call;
    }

    /// <summary>Begins a call.</summary>
    public ClientCall Open(IMessage request, Login? login, string? path = null)
    {
        var member = Member ?? DrawMember();
        return client.Open(request, member, login, requiresLeader: OneIn(2), path);
    }

    /// <summary>Draws a member. As real clients do, it mostly avoids those that are gone.</summary>
    public int DrawMember()
    {
        var (hosts, mayBeGone) = (Notes.Members.Hosts, OneIn(8));
        var first = Choose(1 << 20);
        return Enumerable.Range(first, hosts.Count).Select(index => index % hosts.Count).FirstOrDefault(
            index => mayBeGone || (hosts[index].IsRunning && !Notes.Members.IsOutside(index)), first % hosts.Count);
    }

    /// <summary>Chooses who calls, and logs in if that user has no token.</summary>
    public async ValueTask<Login?> LogInAsync()
    {
        if (Notes.Settings.Mix.Users == 0 || OneIn(20))
            return null;
        if (OneIn(3) || !Notes.Logins.TryGetValue(Pick<string>(UserOperations.Names), out var known))
            return Login.Root;
        if (known.Token is not null)
            return known;
        var call = await CallAsync(new AuthenticateRequest { Name = known.User, Password = known.Password }, null);
        if (call.Response is not AuthenticateResponse response)
            return Login.Root;
        var login = known with { Token = response.Token };
        if (Notes.Logins[known.User] == known)
            Notes.Logins[known.User] = login;
        return login;
    }

    /// <summary>Begins long work beside the caller's next operations, unless enough of its kind is going on.</summary>
    public Task InBackground(Activity activity, Func<Task> work)
    {
        if (Notes.Running(activity) < MostOfOneActivity)
            Notes.Begin(activity, work);
        return Task.CompletedTask;
    }
}

using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Checks.Etcd;

namespace RaftKv.Sim.Clients.Etcd;

/// <summary>
/// A client that watches all keys from the first revision on. It tells the search which calls with an unknown outcome
/// took effect, and when leases ended. It is not trusted: the model must make the same changes. No client compacts a
/// revision that the witness lacks. If the leader does, the witness takes the changes from the <see cref="SpaceLog"/>.
/// </summary>
internal sealed class Witness
{
    private readonly List<Event> _changes = [];

    public IReadOnlyList<Event> Changes => _changes;

    /// <summary>The revision up to which the witness has all changes.</summary>
    public long Revision { get; private set; } = 1;

    /// <summary>Watches, at any member that keeps up, until a condition holds.</summary>
    public async void Follow(EtcdClient client, Func<bool> isDone)
    {
        while (!isDone())
        {
            while (Revision + 1 < client.Notes.Space.Compacted)
                _changes.AddRange(client.Notes.Space.ChangesOf(++Revision));
            var all = new WatchCreateRequest
            {
                Key = KeyRequests.Zero,
                RangeEnd = KeyRequests.Zero,
                StartRevision = Revision + 1,
            };
            var stream = client.Open(new WatchRequest { CreateRequest = all }, client.Member, Login.Root, true);
            Supervise(client, stream, isDone);
            while (await stream.ReadAsync() is WatchResponse { Canceled: false } response)
                Take(response);
            stream.Cancel();
            client.ChangeMember();
            await client.WaitAsync(client.ElectionTimeout / 2);
        }
    }

    /// <summary>Waits until the witness has every revision that any client has seen.</summary>
    public Task CatchUpAsync(EtcdClient client) => client.UntilAsync(() => Revision >= client.Notes.Revision);

    /// <summary>Forgets all changes, and continues after the revision with which a restored cluster begins.</summary>
    public void Restart(long revision)
    {
        _changes.Clear();
        Revision = revision;
    }

    private void Take(WatchResponse response)
    {
        _changes.AddRange(response.Events.Where(change => change.Kv.ModRevision > Revision));
        var reached = response.Events is [.., var last] ? last.Kv.ModRevision : response.Header.Revision;
        if (!response.Created)
            Revision = Math.Max(Revision, reached);
    }

    /// <summary>Leaves a member that is behind. Only progress reports a revision that has changed the users.</summary>
    private async void Supervise(EtcdClient client, ClientCall stream, Func<bool> isDone)
    {
        for (var (before, stalls) = (Revision, 0); !stream.Exchange.HasEnded; before = Revision)
        {
            await client.WaitAsync(client.ElectionTimeout / 2);
            stalls = Revision == before && Revision < client.Notes.Revision ? stalls + 1 : 0;
            if (isDone() || stalls > 3)
                stream.Cancel();
            else if (stalls > 0)
                stream.Send(new WatchRequest { ProgressRequest = new() });
        }
    }
}

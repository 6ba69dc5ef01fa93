using RaftKv.Linearizability;
using RaftKv.Platform;
using RaftKv.Sim;
using RaftKv.Sim.World;

namespace Samples;

/// <summary>
/// A register with one primary and two backups. The mistake: the primary answers reads from its memory, although
/// another server may have replaced it.
/// </summary>
public sealed class PrimaryBackup(bool confirmsReads)
{
    private static readonly TimeSpan _timeout = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan _longestSilence = TimeSpan.FromMilliseconds(400);

    /// <summary>The value, after so many writes of the primary of an epoch.</summary>
    private sealed record State(long Epoch, long Writes, string? Value)
    {
        public State OrNewer(State other) => (other.Epoch, other.Writes).CompareTo((Epoch, Writes)) > 0 ? other : this;
    }

    private sealed record Saved(long Promised, State Held);

    private sealed record Claim(long Epoch);

    private sealed record Copy(State State);

    private sealed record Copied;

    private sealed record Put(string Value);

    private sealed record Get;

    public void Simulate(ScenarioRun run)
    {
        IReadOnlyList<SimNode> servers = [];
        servers = run.World.AddNodes("server", 3, async (node, platform) =>
        {
            var journal = await Journal.OpenAsync<Saved>(platform.Disk);
            var puts = await Journal.OpenAsync<string>(platform.Disk, "puts");
            await new Server(node, platform, servers, journal, puts).RunAsync(confirmsReads);
        });
        var history = run.History(new KvModel());
        var values = 0;
        foreach (var (index, client) in run.World.AddNodes("client", 3).Index())
        {
            var primary = index;
            run.Repeat("write", client, TimeSpan.FromMilliseconds(600), async (_, _) =>
            {
                var value = $"{++values}";
                var call = history.Call(KvInput.Put("x", value));
                if (await AskPrimaryAsync(new Put(value)) is not null)
                    call.Return(KvOutput.Done);
            });
            run.Repeat("read", client, TimeSpan.FromMilliseconds(300), async (_, _) =>
            {
                var call = history.Call(KvInput.Get("x"));
                if (await AskPrimaryAsync(new Get()) is { } state)
                    call.Return(KvOutput.Read(state.Value));
            });

            async Task<State?> AskPrimaryAsync(object request)
            {
                var asked = primary;
                var state = await client.AskAsync<State>(servers[asked], request, _timeout);
                if (state is null)
                    primary = (asked + 1) % servers.Count;
                return state;
            }
        }

        run.RunWithFaults(servers);
        run.World.RunFor(TimeSpan.FromSeconds(2));
    }

    private sealed class Server(
        SimNode node, NodePlatform platform, IReadOnlyList<SimNode> servers, Journal<Saved> journal,
        Journal<string> puts)
    {
        private readonly HashSet<string> _seenPuts = [.. puts.Recovered];
        private Saved _saved = journal.Recovered is [.., var last] ? last : new(0, new State(0, 0, null));
        private long _heard = platform.Time.GetTimestamp();

        /// <summary>The last state that this process has made as a primary.</summary>
        private State? _newest;

        /// <summary>The last of those states that a majority has.</summary>
        private State? _committed;

        private bool IsPrimary => _committed?.Epoch == _saved.Promised;

        public async Task RunAsync(bool confirmsReads)
        {
            node.Serve<Claim>(async claim => await PromiseAsync(claim.Epoch));
            node.Serve<Copy>(async copy => await KeepAsync(copy.State));
            node.Serve<Put>(async put => await PutAsync(put.Value));
            node.Serve<Get>(async _ => !IsPrimary ? null : confirmsReads ? await ReplicateAsync(_newest!) : _committed);
            while (true)
            {
                await Task.Delay(TimeSpan.FromMilliseconds(100 + platform.Entropy.Below(100)), platform.Time);
                if (_newest?.Epoch == _saved.Promised)
                    await ReplicateAsync(_newest);
                else if (platform.Time.GetElapsedTime(_heard) > _longestSilence)
                    await ClaimAsync(_saved.Promised + 1);
            }
        }

        private async Task ClaimAsync(long epoch)
        {
            if (await node.AskMajorityAsync<State>(servers, new Claim(epoch), _timeout) is not { } states)
                return;
            _newest = new State(epoch, 0, states.Aggregate((one, other) => one.OrNewer(other)).Value);
            await ReplicateAsync(_newest);
        }

        private async Task<State?> PutAsync(string value)
        {
            // The network may repeat a request, also after a restart. It must not take effect twice.
            if (!IsPrimary || !_seenPuts.Add(value))
                return null;
            await puts.AppendAsync(value);
            if (!IsPrimary)
                return null;
            _newest = new State(_newest!.Epoch, _newest.Writes + 1, value);
            return await ReplicateAsync(_newest);
        }

        private async Task<State?> ReplicateAsync(State state)
        {
            if (await node.AskMajorityAsync<Copied>(servers, new Copy(state), _timeout) is null)
                return null;
            _committed = _committed?.OrNewer(state) ?? state;
            return state;
        }

        private async Task<State?> PromiseAsync(long epoch)
        {
            if (epoch <= _saved.Promised)
                return null;
            var held = _saved.Held;
            await SaveAsync(new Saved(epoch, held));
            return held;
        }

        private async Task<Copied?> KeepAsync(State state)
        {
            if (state.Epoch < _saved.Promised)
                return null;
            await SaveAsync(new Saved(state.Epoch, _saved.Held.OrNewer(state)));
            return new Copied();
        }

        private Task SaveAsync(Saved next)
        {
            _heard = platform.Time.GetTimestamp();
            if (next != _saved)
                journal.Write(next);
            _saved = next;
            return journal.FlushAsync();
        }
    }
}

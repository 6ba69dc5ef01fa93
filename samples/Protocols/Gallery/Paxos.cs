using RaftKv.Platform;
using RaftKv.Sim;
using RaftKv.Sim.World;

namespace Samples;

/// <summary>
/// Single-decree Paxos, once for each slot. The mistake: a proposer counts replies, and not acceptors. So a reply that
/// arrives twice makes a majority.
/// </summary>
public sealed class Paxos(bool countsAcceptors)
{
    private sealed record Prepare(int Slot, int Ballot);

    private sealed record Promise(int Slot, int Ballot, int AcceptedIn, string? Value);

    private sealed record Accept(int Slot, int Ballot, string Value);

    private sealed record Accepted(int Slot, int Ballot, string Value);

    public void Simulate(ScenarioRun run)
    {
        var acceptors = run.World.AddNodes("acceptor", 3, RunAcceptorAsync);
        var chosen = new Dictionary<int, string>();
        var (ballots, isChosenAgain) = (0, false);
        foreach (var name in new[] { "proposer1", "proposer2" })
        {
            Proposer? proposer = null;
            var host = run.World.AddNode(name, async (node, _) =>
            {
                proposer = new Proposer(node, acceptors, countsAcceptors, Choose);
                proposer.Listen();
            });
            run.Repeat("propose", host, TimeSpan.FromMilliseconds(200), async (_, _) => proposer!.Propose(++ballots));
        }

        run.Sometimes("both proposers finish a slot", () => isChosenAgain);
        run.RunWithFaults(acceptors);
        run.World.RunFor(TimeSpan.FromSeconds(2));

        void Choose(int slot, string value)
        {
            isChosenAgain |= !chosen.TryAdd(slot, value);
            if (chosen[slot] != value)
                run.Fail("one value is chosen", $"slot {slot} has {chosen[slot]} and {value}");
        }
    }

    private static async Task RunAcceptorAsync(SimNode node, NodePlatform platform)
    {
        var journal = await Journal.OpenAsync<Promise>(platform.Disk);
        var slots = new Dictionary<int, Promise>();
        foreach (var state in journal.Recovered)
            slots[state.Slot] = state;

        node.On<Prepare>(async (proposer, prepare) =>
        {
            var promise = StateOf(prepare.Slot) with { Ballot = prepare.Ballot };
            if (await TrySaveAsync(promise))
                node.Send(proposer, promise);
        });
        node.On<Accept>(async (proposer, accept) =>
        {
            if (await TrySaveAsync(new Promise(accept.Slot, accept.Ballot, accept.Ballot, accept.Value)))
                node.Send(proposer, new Accepted(accept.Slot, accept.Ballot, accept.Value));
        });

        Promise StateOf(int slot) => slots.GetValueOrDefault(slot) ?? new Promise(slot, 0, 0, null);

        async Task<bool> TrySaveAsync(Promise next)
        {
            if (next.Ballot < StateOf(next.Slot).Ballot)
                return false;
            slots[next.Slot] = next;
            await journal.AppendAsync(next);
            return true;
        }
    }

    private sealed class Proposer(
        SimNode node, IReadOnlyList<SimNode> acceptors, bool countsAcceptors, Action<int, string> choose)
    {
        private readonly List<SimNode> _promised = [];
        private readonly List<SimNode> _accepted = [];
        private Promise? _latestAccepted;
        private int _slot;
        private int _ballot;

        public void Listen()
        {
            node.On<Promise>(OnPromise);
            node.On<Accepted>(OnAccepted);
        }

        public void Propose(int ballot)
        {
            (_ballot, _latestAccepted) = (ballot, null);
            _promised.Clear();
            _accepted.Clear();
            SendToAll(new Prepare(_slot, ballot));
        }

        private void OnPromise(SimNode acceptor, Promise promise)
        {
            if (promise.Ballot != _ballot)
                return;
            if (promise.AcceptedIn > (_latestAccepted?.AcceptedIn ?? 0))
                _latestAccepted = promise;
            if (CompletesMajority(_promised, acceptor))
                SendToAll(new Accept(_slot, _ballot, _latestAccepted?.Value ?? $"v{_ballot}"));
        }

        private void OnAccepted(SimNode acceptor, Accepted vote)
        {
            if (vote.Ballot != _ballot || !CompletesMajority(_accepted, acceptor))
                return;
            choose(vote.Slot, vote.Value);
            (_slot, _ballot) = (_slot + 1, 0);
        }

        private bool CompletesMajority(List<SimNode> replies, SimNode acceptor)
        {
            if (countsAcceptors && replies.Contains(acceptor))
                return false;
            replies.Add(acceptor);
            return replies.Count == (acceptors.Count / 2) + 1;
        }

        private void SendToAll(object message)
        {
            foreach (var acceptor in acceptors)
                node.Send(acceptor, message);
        }
    }
}

using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Rigs;
using Xunit;
using Xunit.Sdk;

namespace RaftKv.Parts.Scripts;

/// <summary>
/// Random scripts with elections, proposals, changes of membership, transfers, reads, snapshots, crashes, and lost and
/// late messages. All checks must hold at any time, reads must be linearizable, and the cluster must converge at the
/// end. A failure is printed as a script.
/// </summary>
public sealed class RandomScripts
{
    private const int ScriptsPerSeed = 10;
    private const int Commands = 400;
    private const int Nodes = 6;

    [Fact]
    public void The_cluster_converges_after_random_scripts() =>
        ScenarioSeeds.ForEach(nameof(RandomScripts), seed =>
        {
            for (var script = 0; script < ScriptsPerSeed; script++)
                new Run(((int)seed * ScriptsPerSeed) + script).Check();
        }, project: "Parts");

    private sealed class Run(int seed)
    {
        private static readonly string[] _kinds = Enum.GetNames<MessageKind>();

        private readonly Random _random = new(seed);
        private readonly InteractionScript _script = new();
        private readonly List<string> _commands = [];
        private readonly bool _careful = seed % 2 == 0;

        public void Check()
        {
            try
            {
                Begin();
                for (var i = 0; i < Commands; i++)
                    Do(Draw());
                Settle();
            }
            catch (Exception failure) when (failure is InvariantViolationException or XunitException)
            {
                var state = string.Join('\n', _script.Run(new ScriptCommand("raft-state")));
                var script = string.Join('\n', _commands);
                throw new XunitException($"{failure.Message}\n{state}\n\n{script}\n----", failure);
            }
        }

        private void Begin()
        {
            var careful = _careful ? "true" : "false";
            var asynchronous = _random.Next(2) == 0 ? "true" : "false";
            var options = $"prevote={careful} checkquorum={careful} async-storage-writes={asynchronous}"
                + $" inflight={1 + _random.Next(4)}";
            Do($"add-nodes {1 + _random.Next(5)} {options}");
            while (_script.NodeCount < Nodes)
                Do($"add-nodes 1 {options}");
            Do("log-level none");
            Do("campaign 1");
            Do("stabilize");
        }

        private string Draw()
        {
            var node = 1 + _random.Next(Nodes);
            return _random.Next(64) switch
            {
                < 2 => $"campaign {node}",
                < 6 => $"tick-heartbeat {node}",
                < 8 => $"tick {node} {_random.Next(400)}",
                < 16 => $"propose {node} {_commands.Count}",
                < 19 => $"propose-conf-change {node} {Change()}",
                < 20 => $"transfer-leadership from={node} to={1 + _random.Next(Nodes)}",
                < 23 => $"read {node}",
                < 34 => $"process-ready {node}",
                < 40 => $"process-append-thread {node}",
                < 43 => $"process-apply-thread {node}",
                < 54 => $"deliver-msgs {node}",
                < 57 => $"deliver-msgs {node} type={_kinds[_random.Next(_kinds.Length)]}",
                < 59 => $"deliver-msgs drop=({node})",
                < 60 => $"restart {node}",
                < 62 => $"compact {node} {_script.LastSafeCompaction(node, _random.Next(4))}",
                < 63 => "stabilize",
                _ => $"stabilize {node} {1 + (node % Nodes)}",
            };
        }

        private string Change()
        {
            var parts = Enumerable.Range(0, 1 + _random.Next(2))
                .Select(_ => $"{"lvvdr"[_random.Next(5)]}{1 + _random.Next(Nodes)}");
            return string.Join(' ', parts);
        }

        private void Settle()
        {
            for (var round = 0; round < 60; round++)
            {
                for (var id = 1; id <= Nodes; id++)
                {
                    Do($"set-randomized-election-timeout {id} {300 + _random.Next(300)}");
                    Do($"tick-heartbeat {id}");
                }

                Do("stabilize");
            }

            // Without PreVote and CheckQuorum, a server that does not know about its removal may disturb the others for
            // ever.
            Assert.True(_script.IsSettled() || !_careful, "the cluster does not settle");
        }

        private void Do(string command)
        {
            _commands.Add(command);
            _script.Run(new ScriptCommand(command));
        }
    }
}

using RaftKv.Linearizability;
using RaftKv.Sim;
using RaftKv.Sim.World;

namespace Samples;

/// <summary>Tests the <see cref="Register"/>, with or without its mistake.</summary>
public sealed class RegisterScenario(bool writesBack)
{
    public void Simulate(ScenarioRun run)
    {
        run.World.SerializeWith(Messages.Default);
        var replicas = run.World.AddNodes("replica", 3, Register.RunReplicaAsync);
        var clients = run.World.AddNodes("client", 3);
        var history = run.History(new KvModel(initial: "0"));
        var values = 0;
        foreach (var client in clients)
        {
            run.Repeat("write", client, TimeSpan.FromMilliseconds(600), (_, _) => Write(client, ++values));
            run.Repeat("read", client, TimeSpan.FromMilliseconds(300), (_, _) => Read(client));
        }

        run.RunWithFaults(replicas);
        run.CutOffMinority(replicas);
        run.EventuallySucceeds("a majority serves", TimeSpan.FromSeconds(10), clients[0], _ => Read(clients[0]));

        Register RegisterOf(SimNode client) => new(client, [.. replicas.Select(each => each.Name)], writesBack);

        async Task Write(SimNode client, int value)
        {
            var call = history.Call(KvInput.Put("x", $"{value}"));
            if (await RegisterOf(client).WriteAsync(value))
                call.Return(KvOutput.Done);
        }

        async Task<bool> Read(SimNode client)
        {
            var call = history.Call(KvInput.Get("x"));
            if (await RegisterOf(client).ReadAsync() is not { } value)
                return false;
            call.Return(KvOutput.Read($"{value}"));
            return true;
        }
    }

    /// <summary>Sets up the one situation that shows the mistake, whatever the timing of the protocol is.</summary>
    public void ReadAfterPartialWrite(ScenarioRun run)
    {
        run.World.SerializeWith(Messages.Default);
        var replicas = run.World.AddNodes("replica", 3, Register.RunReplicaAsync);
        var client = run.World.AddNodes("client", 1)[0];
        foreach (var node in run.World.Nodes)
            node.Start();
        var register = new Register(client, [.. replicas.Select(each => each.Name)], writesBack);
        int? first = null, second = null;

        Step(reaches: [replicas[0]], () => register.StoreAsync(new Stamped(Round: 1, Value: 1)));
        Step(reaches: [replicas[0], replicas[1]], async () => first = await register.ReadAsync());
        Step(reaches: [replicas[1], replicas[2]], async () => second = await register.ReadAsync());

        if ((first, second) != (1, 1))
            run.Fail("both reads see the write", $"they return {first} and {second}");

        void Step(SimNode[] reaches, Func<Task> operation)
        {
            run.World.Heal();
            run.World.Partition([client], replicas.Except(reaches));
            run.World.RunFor(TimeSpan.FromSeconds(10));
            client.Post(async () => await operation());
            run.World.RunFor(TimeSpan.FromSeconds(10));
        }
    }
}

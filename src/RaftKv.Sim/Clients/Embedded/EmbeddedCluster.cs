using System.Text;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>Three <see cref="EmbeddedProgram"/>s, and the steps of their client and their operator.</summary>
internal sealed class EmbeddedCluster
{
    /// <summary>The host of the client. With users, that is also the name in its certificate.</summary>
    private const string Root = "root";

    private readonly EmbeddedSettings _settings;

    public EmbeddedCluster(ScenarioRun run, SeedConfiguration configuration)
    {
        var world = run.World;
        _settings = configuration.Embedded!;
        World = world;
        ElectionTimeout = configuration.ElectionTimeout;
        Founders = new(Enumerable.Range(1, 3).Select(id => new Member(new NodeId(id), $"n{id}", MemberRole.Voter)));
        Checks = new EmbeddedGroups(world, Founders.Members.Count);
        var store = _settings.Entry == EmbeddedEntry.Class
            ? new EmbeddedClass(run, Checks.Situations, ElectionTimeout).Options
            : new KvOptions();
        Programs =
            [.. Founders.Members.Select(each => new EmbeddedProgram(world, _settings, each, Founders, Checks, store))];
        Client = world.AddNode(Root, _ => { });
        Client.Start();
    }

    public SimWorld World { get; }

    public TimeSpan ElectionTimeout { get; }

    public Configuration Founders { get; }

    public EmbeddedGroups Checks { get; }

    public EmbeddedProgram[] Programs { get; }

    public SimNode Client { get; }

    /// <summary>The groups that the programs run at first.</summary>
    public IReadOnlyList<GroupId> Groups => field ??= [.. Programs[0].Groups];

    /// <summary>Starts programs, and waits until they have read their data.</summary>
    public void Start(IReadOnlyList<EmbeddedProgram> programs, bool inits = false)
    {
        foreach (var program in programs)
        {
            program.Inits = inits;
            program.Start();
        }

        AwaitStart(programs);
    }

    public void AwaitStart(IReadOnlyList<EmbeddedProgram> programs) =>
        World.Await("the start of the programs", () => programs.All(program => program.Node is not null));

    /// <summary>Runs work on a host to its end.</summary>
    public T Run<T>(SimNode host, Func<NodePlatform, Task<T>> work)
    {
        Task<T>? running = null;
        host.Post(() => running = work(host.Platform!));
        World.Await($"a call on {host}", () => running is { IsCompleted: true });
        return running!.GetAwaiter().GetResult();
    }

    /// <inheritdoc cref="Run"/>
    public void Do(SimNode host, Func<NodePlatform, Task> work) => Run(host, async platform =>
    {
        await work(platform);
        return true;
    });

    /// <summary>Repeats an attempt until it succeeds.</summary>
    public void Insist(string what, Func<bool> attempt)
    {
        for (var end = World.Now + Waiting.Patience; !attempt(); World.Sleep(ElectionTimeout / 4))
            Promise.Progress.Require(World.Now < end, $"{what} fails again and again");
    }

    /// <summary>Repeats a call of a Clerk until a server has answered it.</summary>
    /// <param name="host">The host of the Clerk.</param>
    /// <param name="what">The call, for messages.</param>
    /// <param name="call">The call.</param>
    /// <param name="group">The Clerk's group.</param>
    /// <param name="endpoint">The only server that the Clerk knows at first; null: all that run.</param>
    /// <returns>Whether the server has accepted the call.</returns>
    public bool Ask(
        SimNode host, string what, Func<Clerk, Task> call, GroupId group = default, EmbeddedProgram? endpoint = null)
    {
        ClerkException? failure = null;
        Insist(what, () =>
        {
            failure = Run(host, platform => TryAsync(platform, group, call, endpoint));
            return failure is null or KvRejectedException;
        });
        return failure is null;
    }

    public void Write(GroupId group, string key, string value) =>
        Insist($"a write to {group}", () => Run(Client, platform => TryWriteAsync(platform, group, key, value)));

    /// <summary>Reads a key on one node, as soon as that can answer.</summary>
    public string? Read(EmbeddedProgram program, GroupId group, string key)
    {
        (bool IsAnswered, string? Value) read = default;
        if (_settings.Entry == EmbeddedEntry.Class)
        {
            Ask(
                Client, "a query", async clerk => read.Value = await EmbeddedClass.ReadAsync(clerk, key), group,
                program);
            return read.Value;
        }

        Insist($"a read of {group} on {program.Host}", () =>
        {
            read = Run(program.Host, _ => program.ReadAsync(group, key));
            return read.IsAnswered;
        });
        return read.Value;
    }

    /// <summary>The faults in the status of a program.</summary>
    public IReadOnlyList<string> FaultsOf(EmbeddedProgram program)
    {
        IReadOnlyList<string> faults = [];
        Ask(Client, "the status", async clerk => faults = (await clerk.GetStatusAsync(program.Self.Address)).Faults);
        return faults;
    }

    /// <returns>Whether the write was acknowledged.</returns>
    public async Task<bool> TryWriteAsync(NodePlatform platform, GroupId group, string key, string value)
    {
        if (_settings.Entry == EmbeddedEntry.Store)
            return await TryAsync(platform, group, async clerk => await clerk.PutAsync(key, value)) is null;
        if (_settings.Entry == EmbeddedEntry.Class)
            return await TryAsync(platform, group, clerk => EmbeddedClass.WriteAsync(clerk, key, value)) is null;
        foreach (var program in Programs)
        {
            if (await TryProposeAsync(platform, program, group, $"{key}={value}"))
                return true;
        }

        return false;
    }

    /// <returns>Whether the program's service has answered that the command is applied.</returns>
    public async Task<bool> TryProposeAsync(
        NodePlatform platform, EmbeddedProgram program, GroupId group, string command)
    {
        using var client = new ServiceClient(platform, SimCluster.ClusterId, program.Self.Address);
        try
        {
            var request = Encoding.UTF8.GetBytes(command);
            var answer = await client.CallAsync(EmbeddedProgram.Service, group, request, ElectionTimeout * 2);
            return answer.Span[0] == (byte)ProposalStatus.Applied;
        }
        catch (ClerkException)
        {
            return false;
        }
    }

    private async Task<ClerkException?> TryAsync(
        NodePlatform platform, GroupId group, Func<Clerk, Task> call, EmbeddedProgram? endpoint = null)
    {
        var running = Programs.Where(program => program.Node is not null).DefaultIfEmpty(Programs[0]);
        using var clerk = new Clerk(platform, new ClerkOptions
        {
            ClusterId = SimCluster.ClusterId,
            Endpoints = endpoint is null ? [.. running.Select(each => each.Self.Address)] : [endpoint.Self.Address],
            Group = group,
            AttemptTimeout = ElectionTimeout * 2,
            OperationTimeout = ElectionTimeout * 6,
        });
        try
        {
            await call(clerk);
            return null;
        }
        catch (ClerkException failure)
        {
            return failure;
        }
    }
}

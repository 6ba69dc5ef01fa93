using RaftKv.Consensus;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Startup;
using RaftKv.Storage;
using Member = RaftKv.Etcd.Protocol.Member;

namespace RaftKv.Sim.Procedures;

/// <summary>
/// A cluster of <c>raftkv etcd</c>. Nobody runs <c>init</c> or names an id, and a machine keeps its first flags,
/// whatever happens to its directory.
/// </summary>
internal sealed class EtcdFlagProcedures(Site site, MemberProcedures members)
{
    private readonly MemberApi _api = new(site);
    private readonly Dictionary<Machine, Flags> _flags = [];
    private bool _hasLostFounders;

    private List<Machine> Nodes => site.Cluster.Nodes;

    /// <summary>Starts the founders in any order. The last one may come when the others have a leader.</summary>
    public void Found()
    {
        site.Say($"founds a cluster of {Nodes.Count} nodes with etcd's flags");
        var order = site.Pick(Nodes, Nodes.Count);
        foreach (var node in order)
        {
            var flags = new Flags([.. Nodes], IsNew: true);
            if (node == order[^1] && Nodes.Count >= 3 && site.Often("late"))
            {
                site.Insist("the first election", () => order[..^1].All(IsKnown));
                RequireRefusal(node, flags with { Token = "another" }, "another token");
                flags = flags with { IsNew = site.Often("state") };
            }

            var end = site.CommandFaults.Prepare(node, 24);
            Start(node, flags);
            site.World.Sleep(site.ElectionTimeout * site.Choose.Choose("pause", 3));
            end();
        }

        Nodes.ForEach(AwaitKnown);
    }

    /// <summary>
    /// Gives certificates to the nodes of <c>serve</c> that will get etcd's flags. A real cluster cannot turn TLS on
    /// node by node, and its clients would get other names, so that their sessions would end.
    /// </summary>
    public void Certify()
    {
        foreach (var node in site.Machines)
            node.Network = (network, _) => new NamedPeers(network, IsServer);
    }

    /// <summary>Upgrades the nodes of <c>serve</c> one after the other, and gives them etcd's flags.</summary>
    public void Adopt()
    {
        foreach (var node in site.Pick(Nodes, Nodes.Count))
        {
            site.Say($"upgrades {node.Address} from protocol {site.Protocol}, and gives it etcd's flags");
            site.Settle();
            node.Stop();
            Site.Upgrade(node);
            Start(node, new Flags([.. Nodes], IsNew: site.Often("state")));
            site.Health.AwaitReady(node);
        }

        site.UpgradeAll();
        Nodes.ForEach(AwaitKnown);
    }

    public bool Change()
    {
        if (Nodes.Count > 3 || (Nodes.Count > 1 && site.Reorders() && site.Often("shrinks")))
        {
            members.Remove(site.Pick(Nodes));
            return true;
        }

        // A member that is down meanwhile may come back to a leader of which it has never heard.
        site.Settle();
        var absent = Nodes.Count == 3 && site.Often("absent") ? site.Pick(Nodes) : null;
        var added = site.Spare()!;
        if (absent is not null)
        {
            site.Say($"stops {absent.Address}");
            Nodes.Remove(absent);
            absent.Stop();
        }

        Add(added);
        if (Nodes.Count == 2 && !site.Reorders())
            Add(site.Spare()!);
        if (absent is null)
            return true;
        site.Insist("client transfer", clerk => clerk.TransferLeadershipAsync(added.Id).AsTask());
        Nodes.Add(absent);
        Start(absent, _flags[absent]);
        site.Settle();
        return true;
    }

    public void AddLearner(Machine machine) => Announce(machine, isLearner: true);

    /// <summary>Once a member has data, the first members do not matter, and its address may be left out.</summary>
    public bool Restart()
    {
        var node = site.Pick(Nodes);
        site.Say($"restarts {node.Address} with other flags");
        var first = _flags[node];
        var flags = new Flags([node], IsNew: site.Often("state"))
        {
            ClientUrl = $"https://{node.Address}:{site.Procedure?.Number}",
            LacksAddress = site.Often("address"),
        };
        Start(node, flags);
        AwaitKnown(node);
        Start(node, first with { ClientUrl = flags.ClientUrl });
        return true;
    }

    public bool LoseDirectory()
    {
        if (Nodes.Count < 3)
            return false;
        // A lone founder has nobody to ask, so the others must be able to reach it.
        var lone = Nodes.Find(each => _flags[each].Initial.Count == 1);
        var node = lone ?? site.Pick(Nodes);
        // A member that has joined asks only those that its flags name. If they are all gone, it rightly waits.
        if (lone is null && !_flags[node].IsNew && _flags[node].Initial.Intersect(Nodes).All(each => each == node))
            return false;
        if (lone is not null)
            site.Stabilize();
        site.Insist("the wait for durable terms", () => Nodes.TrueForAll(
            each => each.Server?.Replica.Raft.DurableHardState.Term > Term.Zero));
        site.Settle();
        site.Say($"finds the directory of {node.Address} empty, and starts it with its first flags");
        node.Stop();
        node.Directory = site.NewDirectory();
        if (lone is null && site.Often("the others are down"))
            StartAlone(node);
        var refusal = TryStart(node, _flags[node]);
        Promise.LostData.Require(
            refusal is MissingStorageException && !NewStorage.HasData(node.Files.Names),
            $"{node.Address} starts again without its data{(refusal is null ? "" : $", and says: {refusal.Message}")}");
        members.Remove(node);
        Add(node);
        return true;
    }

    /// <summary>
    /// Two founders of a grown cluster start without their volumes, while nobody can warn them. One of them founds
    /// again. Neither may take part when the others are back.
    /// </summary>
    public bool LoseTwoFounders()
    {
        var founders = Nodes.FindAll(each => _flags[each].IsNew);
        if (_hasLostFounders || founders.Count < 2 || site.Cluster.Learner is not null)
            return false;
        _hasLostFounders = true;
        site.Stabilize();
        while (site.Spare() is { } spare)
            Add(spare);
        site.Settle();
        var lost = site.Pick(founders, 2);
        var volumes = lost.ToDictionary(node => node, node => node.Directory);
        site.Say($"stops all members, and starts {lost[0].Address} and {lost[1].Address} without their volumes");
        Nodes.ForEach(node => node.Stop());
        site.Lend(lost[0]);
        FoundAgain(lost[0], lost[1]);
        site.InAnyOrder(Nodes.Except(lost), other => Start(other, _flags[other]));
        // With TLS, a founder hears only the members that its flags name, and those of which they tell it.
        RequireStaysOut(lost[0], mustExit: _flags[lost[0]].Initial.Intersect(Nodes).Except(lost).Any());
        RequireStaysOut(lost[1], mustExit: true);
        site.Lend(null);
        foreach (var node in lost)
        {
            node.Directory = volumes[node];
            Start(node, _flags[node]);
        }

        site.Settle();
        // The other procedures need a spare machine.
        members.Remove(site.Pick(Nodes));
        return true;
    }

    /// <summary>Starts a member with flags that name all present members, and would let it found a cluster.</summary>
    public IOException? TryRestart(Machine node)
    {
        Configure(node, _flags[node] with { Initial = [.. Nodes], IsNew = true });
        return node.TryServe(others: Nodes);
    }

    private static bool IsKnown(Machine node) => node.Server?.Replica.Raft is { } raft
        && MemberProfile.Of(raft.ConfigurationAt(raft.CommitIndex).Find(raft.Id)) is { HasRun: true };

    private static MemberProfile ProfileOf(Machine node) => new($"member-{node.Address}", UsesTls: true);

    /// <summary>The witness begins later, so it still listens when the founder has decided.</summary>
    private void FoundAgain(Machine founder, Machine witness)
    {
        foreach (var node in (Machine[])[founder, witness])
        {
            node.Directory = site.NewDirectory();
            Configure(node, _flags[node], isObserved: false);
            node.Start(0, joins: false, []);
            if (node == founder)
                site.World.Sleep(BlankMember.TimeToListen(node.Options));
        }

        site.World.Await($"the decision of {founder.Address}", () => founder.Files.Names.Count > 0);
        witness.Stop();
        site.World.Await($"the second founding of {founder.Address}", () => founder.Node is not null);
        founder.Stop();
    }

    private void RequireStaysOut(Machine node, bool mustExit)
    {
        IOException? refusal = null;
        node.Start(0, joins: false, [], reason => refusal = reason);
        if (mustExit)
            site.World.Await($"the exit of {node.Address}", () => refusal is not null || TakesPart());
        else
            site.World.Sleep(BlankMember.TimeToListen(node.Options) * 2);
        Promise.LostData.Require(
            refusal is null or MissingStorageException && !TakesPart(), $"{node.Address} returns without its data");
        node.Stop();

        bool TakesPart() => node.Server?.Replica.Raft.Term > Term.Zero;
    }

    private void StartAlone(Machine node)
    {
        site.Say($"stops the others for a while, so that nobody answers {node.Address}");
        var all = site.Cluster.AllNodes;
        site.InAnyOrder(all, each => each.Stop());
        Start(node, _flags[node]);
        site.World.Sleep(BlankMember.TimeToListen(node.Options) * 3);
        Promise.LostData.Require(!NewStorage.HasData(node.Files.Names), $"{node.Address} founds without a majority");
        node.Stop();
        site.InAnyOrder(all.Where(each => each != node), other => Start(other, _flags[other]));
    }

    private void Add(Machine machine)
    {
        var isLearner = site.Often("learner");
        var id = Announce(machine, isLearner);
        site.World.Sleep(site.ElectionTimeout * 2);
        Promise.Placement.Require(
            _api.Find(machine)!.IsLearner == isLearner, $"{machine.Address} has another role than it was added with");
        site.LetCatchUp(machine, () => site.Insist($"the vote of {machine.Address}", () =>
        {
            if (isLearner)
                _api.Call(new MemberPromoteRequest { ID = id });
            return KnownCluster.IsVoter(machine);
        }));
        Nodes.Add(machine);
    }

    /// <summary>Runs <c>member add</c>, and starts the member.</summary>
    /// <returns>Its id in the etcd API.</returns>
    private ulong Announce(Machine machine, bool isLearner)
    {
        site.Say($"adds {machine.Address} as a {(isLearner ? "learner" : "voter")} with etcdctl");
        machine.Stop();
        machine.Directory = site.NewDirectory();
        var flags = new Flags([.. site.Cluster.AllNodes, machine], IsNew: false);
        if (site.Often("starts too early"))
            RequireRefusal(machine, flags, "no `member add`");
        Member? listed = null;
        site.Insist("etcdctl member add", () =>
        {
            _api.Call(new MemberAddRequest { PeerURLs = { MemberApi.UrlOf(machine) }, IsLearner = isLearner });
            return (listed = _api.Find(machine)) is not null;
        });
        Promise.Placement.Require(
            listed is { Name: "", ClientURLs: [] } && listed.IsLearner == isLearner,
            $"before its start, {machine.Address} is listed as {listed}");
        site.Insist("client members", async clerk => machine.Id = (await clerk.ChangeMembersAsync([])).Members
            .FirstOrDefault(member => member.Address == machine.Address).Id.Value);
        if (site.Often("wrong state"))
            RequireRefusal(machine, flags with { IsNew = true }, "the state `new`");
        Start(machine, flags);
        AwaitKnown(machine);
        return listed.ID;
    }

    /// <summary>Waits as the etcd port does. Then the list has the member's name, and soon its URLs.</summary>
    private void AwaitKnown(Machine node)
    {
        site.Insist($"the start of {node.Address}", () =>
        {
            var isKnown = false;
            return node.Post(async _ => isKnown = node.Node is { } up && await up.Publisher!.WaitUntilKnownAsync())
                && isKnown;
        });
        site.Insist($"the name and the URLs of {node.Address}", () =>
            _api.Find(node) is { ClientURLs: [var url] } member
            && (member.Name, url) == (ProfileOf(node).Name, _flags[node].ClientUrl));
    }

    private void RequireRefusal(Machine node, Flags flags, string mistake) => Promise.Refusal.Require(
        TryStart(node, flags) is MissingStorageException, $"{node.Address} starts with {mistake}");

    private IOException? TryStart(Machine node, Flags flags)
    {
        Configure(node, flags);
        return node.TryServe();
    }

    private void Start(Machine node, Flags flags)
    {
        site.Hesitate();
        Configure(node, _flags[node] = flags);
        node.Start(0, joins: false, []);
    }

    private bool IsServer(string address) => site.Machines.Any(each => each.Address == address);

    private void Configure(Machine node, Flags flags, bool isObserved = true)
    {
        var initial = MemberPlan.Founders(flags.Initial.Select(each => (each.Address, ProfileOf(each))), flags.Token);
        var id = initial.Members.First(member => member.Address == node.Address).Id;
        node.Network = (network, options) => options.Plan is { } plan
            ? new NamedPeers(network, plan.Addresses, IsServer)
            : network;
        node.Configure = options => (isObserved ? site.Cluster.Observe(options) : options) with
        {
            Plan = new MemberPlan(ProfileOf(node) with { ClientUrls = flags.ClientUrl }, initial, flags.IsNew)
            {
                LacksAddress = flags.LacksAddress,
            },
            Server = options.Server with
            {
                Address = flags.LacksAddress ? "localhost" : node.Address,
                ListenAddress = node.Address,
                Replica = options.Server.Replica with { Raft = options.Server.Replica.Raft with { Id = id } },
            },
        };
    }

    private sealed record Flags(IReadOnlyList<Machine> Initial, bool IsNew)
    {
        public string Token { get; init; } = "token";

        public string ClientUrl { get; init; } = "https://clients";

        public bool LacksAddress { get; init; }
    }
}

using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using RaftKv.Startup;
using RaftKv.Storage;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Starts a member with the same options whatever its directory is, restarts it whenever it exits, and checks what it
/// decides without data. The README of this folder says how the seed keeps within the limits of the product.
/// </summary>
internal sealed class SupervisedMember(
    SimWorld world, SimCluster cluster, SeedConfiguration configuration, MemberDirectories directories,
    IReadOnlyList<MemberDirectories> all)
{
    private readonly Machine _machine = directories.Machine;
    private readonly FirstStart _firstStart = directories.Machine.FirstStart;
    private readonly DirectorySettings _settings = configuration.Directories!;

    // These belong to the present process.
    private StartEvidence? _evidence;
    private KvServer? _server;
    private bool _beganEmpty;
    private bool _wasRecorded;
    private bool _hasLeft;

    private bool IsFounder => _machine.Id <= configuration.Nodes;

    /// <summary>The members in the options: the founders, and those that have joined up to this one.</summary>
    private MemberDirectories[] Named => [.. all.Take(Math.Max(configuration.Nodes, _machine.Id))];

    public void Install()
    {
        _machine.Hooks.Options.Add(Configure);
        _machine.Hooks.Networks.Add(Connect);
        _machine.Refused += Restart;
    }

    private static MemberProfile ProfileOf(Machine machine) => new(machine.Address, UsesTls: false);

    private StoreNodeOptions Configure(StoreNodeOptions options)
    {
        _server = null;
        _hasLeft = false;
        _beganEmpty = !NewStorage.HasData(_machine.Files.Names);
        _wasRecorded = HasRunIn(cluster.Current.Groups[0].Members);
        var firstStart = _machine.Directory == Subdirectory.Root ? _firstStart : FirstStart.Joins;
        var server = options.Server with { Replica = options.Server.Replica with { FirstStart = firstStart } };
        // Clients give up if every server refuses them, so one founder keeps the name.
        var isNameKept = all.Take(configuration.Nodes).Any(founder => !founder.HasForgotten);
        if (_settings.LosesClusterName && directories.HasForgotten && isNameKept)
        {
            server = server with { ClusterId = "default" };
            _machine.MisnamedUntil = TimeSpan.MaxValue;
        }
        else if (_machine.MisnamedUntil > world.Now)
        {
            _machine.MisnamedUntil = world.Now;
        }

        return options with
        {
            Server = server,
            Members = [.. Named.Select(member => member.Machine.Member)],
            Plan = Plan(),
            Observer = (group, store) => new GatedObserver(options.Observer!(group, store), Observe),
            Started = started =>
            {
                _server = started;
                CheckDecision(started.Replica.Raft, server);
                if (Observe())
                    options.Started!(started);
            },
        };
    }

    private MemberPlan? Plan()
    {
        var named = Named.Select(member => member.Machine);
        if (_settings.Command == StartCommand.Serve)
            return null;
        if (_settings.Command == StartCommand.Auto)
            return MemberPlan.OfClass(_machine.Member.Id, named.Select(machine => machine.Member));
        var initial = MemberPlan.Founders(named.Select(machine => (machine.Address, ProfileOf(machine))), token: "");
        return new MemberPlan(ProfileOf(_machine), initial, IsNew: IsFounder);
    }

    private INetwork Connect(INetwork network, StoreNodeOptions options)
    {
        _evidence = null;
        if (directories.Current.HasTakenPart)
            return network;
        var patience = options.Server.Replica.Raft.ElectionTimeout;
        var known = _settings.HasOneAuthority ? options.Plan?.Addresses : null;
        var peers = new NamedPeers(network, address => MayCall(address, known));
        _evidence = new StartEvidence(world, peers, patience)
        {
            Named = [.. options.Members.Select(member => member.Address).Except([_machine.Address])],
        };
        return _evidence;
    }

    private bool MayCall(string address, MemberAddresses? known)
    {
        // A client must look the same to all servers, or it would lose its session.
        if (cluster.Machines.FirstOrDefault(machine => machine.Address == address) is not { } caller)
            return true;
        if (known?.Any(address.Equals) == false)
            return false;
        var hasFoundedAgain = IsFounder && _settings.Command != StartCommand.Serve && directories.HasForgotten
            && NewStorage.HasData(_machine.Files.Names);
        if (!hasFoundedAgain)
            return true;
        // Such a member would believe a caller that lacks the record of its first start.
        return caller.Server is { Node.Incarnation: not 0, Replica.Raft: var raft }
            && HasRunIn(raft.ConfigurationAt(raft.CommitIndex));
    }

    private bool HasRunIn(Configuration? members) =>
        MemberProfile.Of(members?.Find(_machine.Member.Id)) is { HasRun: true };

    private void Restart(IOException refusal)
    {
        // A new member with etcd's flags is refused until it is added.
        var hasCause = directories.HasForgotten || (!IsFounder && _beganEmpty);
        if (refusal is not MissingStorageException || !hasCause)
            world.Fail(ExitCheck.Property, $"{_machine.Address} has lost nothing, but says: {refusal.Message}");
        _machine.Exit(refusal.Message, configuration.ElectionTimeout);
    }

    private void CheckDecision(Raft raft, KvServerOptions options)
    {
        if (!_beganEmpty || _settings.Command == StartCommand.Serve || _evidence is not { } evidence)
            return;
        if (raft.IsBlank)
        {
            var wasTold = _settings.Command == StartCommand.Etcd || evidence.ToldAt < evidence.DecidedAt;
            directories.Current.KnowsCluster = wasTold;
        }
        else if (_wasRecorded || !IsFounder)
        {
            CheckSecondFounding(evidence, options.Rpc.MaxBackoff);
        }
    }

    /// <param name="evidence">What has reached the member.</param>
    /// <param name="redial">The longest pause of a leader between two attempts to dial it.</param>
    private void CheckSecondFounding(StartEvidence evidence, TimeSpan redial)
    {
        var founds = $"{_machine.Address} founds a second cluster";
        var sign = evidence.SignWithin(redial * 2);
        Promise.OneFounding.Require(sign is null, $"{founds}, although {sign}");
        Promise.OneFounding.Require(
            evidence.DecidedAt - evidence.BeganAt >= redial, $"{founds} before its leader can dial it");
        var withoutData = Named.Count(member => member.WasNewSince(evidence.BeganAt));
        Promise.OneFounding.Require(
            withoutData > Named.Length / 2, $"{founds}, but only {withoutData} of {Named.Length} founders lack data");
        cluster.Situations.Reach(Situation.FoundedAgain);
    }

    /// <returns>Whether the process still belongs to the seed's cluster.</returns>
    private bool Observe()
    {
        if (_server is null || _hasLeft)
            return !_hasLeft;
        var raft = _server.Replica.Raft;
        if (Rpc.RpcIdentity.AreForeign(_server.Node.Identity.Required, cluster.Current.Founding))
        {
            Leave(raft);
            return false;
        }

        if (raft.IsBlank && _evidence?.ToldAt is not null
            && _server.Node.Incarnations.OfFirstGroup?.Durable is { Founding: not 0 })
            directories.Current.KnowsCluster = true;
        directories.Observe(raft);
        return true;
    }

    /// <summary>Ends a process that has founded or joined another cluster, if the limits allow that it has.</summary>
    private void Leave(Raft raft)
    {
        var joins = $"{_machine.Address} enters another cluster";
        Promise.Join.Require(
            directories.Current is { KnowsCluster: false, HasTakenPart: false }, $"{joins} than its directory knows");
        if (raft.Leader != NodeId.None || raft.IsBlank)
        {
            Promise.Join.Require(!(_evidence!.ToldAt < world.Now), $"{joins} than the one that has answered it");
            Promise.Join.Require(_evidence.Dialled.IsSupersetOf(_evidence.Named), $"{joins}, without asking its own");
        }

        _hasLeft = true;
        var directory = directories.Current;
        world.After(TimeSpan.Zero, () =>
        {
            if (directories.Current != directory)
                return;
            _machine.Host.Crash(isPowerLoss: false);
            directories.Discard();
            world.After(configuration.ElectionTimeout, _machine.Host.StartIfDown);
        });
    }
}

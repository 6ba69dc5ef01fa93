using System.Reflection;
using System.Text.RegularExpressions;
using NetArchTest.Rules;
using RaftKv.Consensus;
using RaftKv.Etcd;
using RaftKv.Rigs;
using RaftKv.Server;
using Xunit;

namespace RaftKv.RepositoryTests.Architecture;

/// <summary>The folders of <c>Server/</c> share one namespace, so these tests find their types in the files.</summary>
public sealed partial class ServerFolderTests
{
    private const BindingFlags OwnMembers = BindingFlags.Instance | BindingFlags.Static | BindingFlags.Public
        | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly Assembly _raftKv = typeof(KvServer).Assembly;
    private static readonly Types _types = Types.InAssembly(_raftKv);

    private static readonly ILookup<string, string> _typesByFolder = (
        from file in Repository.Sources
        let path = file.Split('/')
        where path is ["src", "RaftKv", "Server", _, _, ..] && file.EndsWith(".cs", StringComparison.Ordinal)
        from declaration in Declaration().Matches(Repository.Read(file))
        let arity = declaration.Groups["generic"].Success ? "`1" : ""
        select (Folder: path[3], Type: $"RaftKv.Server.{declaration.Groups["name"]}{arity}"))
        .ToLookup(each => each.Folder, each => each.Type);

    [Fact]
    public void The_table_of_the_server_names_exactly_what_each_folder_uses_and_has_no_circle()
    {
        var written = DependencyTests.ReadTable("folder of the server");

        Assert.Equal(written.Keys.Order(), _typesByFolder.Select(folder => folder.Key).Order());
        Assert.Empty(string.Join("; ",
            from other in written.Keys
            let allUsers = UsersOf([.. _typesByFolder[other]])
            from folder in written.Keys
            where other != folder
            let users = allUsers.Intersect(_typesByFolder[folder]).ToArray()
            where users.Length > 0 != written[folder].Contains(other)
            select users is [var user, ..] ? $"{user} in {folder} uses {other}" : $"{folder} does not use {other}"));
        foreach (var (row, (_, allowed)) in written.Index())
            Assert.Empty(allowed.Except(written.Keys.Take(row)));
    }

    [Fact]
    public void A_replica_knows_nothing_of_the_store() =>
        Assert.Empty(UsersOf("RaftKv.KeyValue").Intersect(_typesByFolder["Replicas"]));

    /// <summary>These start a store, or attach something to a running one. All others get the parts they use.</summary>
    [Fact]
    public void Few_types_take_the_whole_server()
    {
        var takers =
            from assembly in (Assembly[])[_raftKv, typeof(EtcdServices).Assembly, typeof(EtcdServer).Assembly]
            from type in assembly.GetTypes()
            where !type.IsNested && type.GetMembers(OwnMembers).OfType<MethodBase>().Any(TakesServer)
            select type.Name;

        Assert.Equal(
            [
                "EtcdServer", "EtcdServices", "EtcdUsers", "KvServerMeter", "ShardHost", "ShardReplica", "Store",
                "StoreNode",
            ],
            takers.Order(StringComparer.Ordinal));

        static bool TakesServer(MethodBase method) =>
            method.GetParameters().Any(parameter => parameter.ParameterType == typeof(KvServer));
    }

    /// <summary>These build the parts of a node, or report on all of it. All others get the parts they use.</summary>
    [Fact]
    public void Few_types_of_the_server_take_the_whole_node() => Assert.Equal(
        ["AdministrationService", "AsyncGroups", "KvServer", "NodeHealth", "NodeMeter`1", "NodePeers"],
        from type in _raftKv.GetTypes()
        where type is { IsNested: false, Namespace: "RaftKv.Server" }
        where type.GetMembers(OwnMembers).OfType<MethodBase>().SelectMany(method => method.GetParameters())
            .Any(parameter => parameter.ParameterType == typeof(RaftNode))
        orderby type.Name
        select type.Name);

    /// <summary>A field that holds something for each peer belongs in the table, unless it is listed here.</summary>
    [Fact]
    public void Only_the_core_and_the_table_of_members_keep_facts_about_peers()
    {
        string[] noFacts =
        [
            // These identify a peer, locate it, or decide whether it may connect.
            "ClusterIncarnation._followersWithoutId", "FounderGuard._mayHear", "FounderGuard._withoutRecord",
            "GroupFounding._acceptedFounders", "PeerAdmission._tooSmall", "PeerLinks._reportedAddresses",
            // This node's own work for a peer.
            "PeerLinks._links", "SnapshotReaders._readers", "EntryTraces._writing", "ClassMembers._peers",
            // Messages and commands that wait, and the answers that an operator's command collects.
            "ReplicaInbox._inputs", "PacedProposals._waiting", "SnapshotTransfers._received", "StoreRecovery._copies",
            "StoreStatus._nodes",
            // Votes of Raft and refusals of single entries.
            "LeaderlessVoters._stoodAt", "DroppedEntries._reports",
        ];
        var kept =
            from type in _raftKv.GetTypes()
            where type.Namespace != "RaftKv.Consensus" && !type.Name.Contains('<', StringComparison.Ordinal)
            where !_typesByFolder["Members"].Contains(type.FullName!.Split('+')[0])
            from field in type.GetFields(OwnMembers)
            where field.FieldType.Namespace == "System.Collections.Generic" && !field.FieldType.IsInterface
            where field.FieldType.GenericTypeArguments.Take(1).Any(NamesPeer)
            select $"{type.Name}.{field.Name}";

        Assert.Empty(kept.Except(noFacts));
        Assert.Empty(noFacts.Except(kept));

        static bool NamesPeer(Type key) => key == typeof(NodeId)
            || key.GetFields(OwnMembers).Any(field => field.FieldType == typeof(NodeId));
    }

    private static string[] UsersOf(params string[] used) =>
    [
        .. _types.That().ResideInNamespace("RaftKv.Server").And().HaveDependencyOnAny(used)
            .GetTypes().Select(type => type.FullName!.Split('/', '+')[0]),
    ];

    [GeneratedRegex(
        @"^(?:public|internal) (?:\w+ )*?(?:class|struct|interface|enum|record|delegate \S+) (?<name>[A-Z]\w*)"
        + "(?<generic><)?",
        RegexOptions.Multiline)]
    private static partial Regex Declaration();
}

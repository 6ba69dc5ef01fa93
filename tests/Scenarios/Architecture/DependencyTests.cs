using System.Reflection;
using NetArchTest.Rules;
using RaftKv.Consensus;
using RaftKv.Hosting.Sockets;
using RaftKv.Node.Startup;
using RaftKv.Sim;
using Xunit;

namespace RaftKv.Scenarios.Architecture;

/// <summary>Dependencies point one way; see ARCHITECTURE.md.</summary>
public sealed class DependencyTests
{
    private static readonly Assembly _raftKv = typeof(Raft).Assembly;

    [Theory]
    [InlineData("Consensus", "Platform Storage KeyValue Server Wire Rpc Client Sharding")]
    [InlineData("Platform", "Consensus Storage KeyValue Server Wire Rpc Client Sharding")]
    [InlineData("Storage", "KeyValue Server Wire Rpc Client Sharding")]
    [InlineData("KeyValue", "Platform Storage Server Wire Rpc Client Sharding")]
    [InlineData("Wire", "Platform Storage Server Rpc Client Sharding")]
    [InlineData("Rpc", "Storage Server Client Sharding")]
    [InlineData("Client", "Storage Server Sharding")]
    [InlineData("Server", "Client Sharding")]
    [InlineData("Diagnostics", "Consensus Platform Storage KeyValue Server Wire Rpc Client Checksums Sharding")]
    [InlineData("Checksums", "Consensus Platform Storage KeyValue Server Wire Rpc Client Diagnostics Sharding")]
    public void A_part_depends_only_on_the_parts_below_it(string room, string forbidden) =>
        AssertNoDependency(room, [.. forbidden.Split(' ').Select(name => $"RaftKv.{name}")]);

    [Fact]
    public void The_consensus_core_is_pure() =>
        AssertNoDependency(
            "Consensus", "System.Threading", "System.IO", "System.Net", "Microsoft.Extensions", "Google.Protobuf");

    [Theory]
    [InlineData("Consensus")]
    [InlineData("Platform")]
    [InlineData("Storage")]
    [InlineData("KeyValue")]
    [InlineData("Server")]
    [InlineData("Rpc")]
    [InlineData("Client")]
    [InlineData("Diagnostics")]
    public void Only_Wire_sees_protobuf(string room) => AssertNoDependency(room, "Google.Protobuf");

    [Fact]
    public void The_library_depends_on_neither_its_hosts_nor_the_checker() =>
        AssertReferencesNone(
            _raftKv, "RaftKv.Sim", "RaftKv.Node", "RaftKv.Client", "RaftKv.Hosting", "RaftKv.Linearizability",
            "Serilog");

    [Fact]
    public void The_simulator_and_the_node_do_not_depend_on_each_other()
    {
        AssertReferencesNone(typeof(Simulation).Assembly, "RaftKv.Node", "RaftKv.Client", "RaftKv.Hosting", "Serilog");
        AssertReferencesNone(typeof(NodeHost).Assembly, "RaftKv.Sim");
    }

    [Theory]
    [InlineData(typeof(RaftKv.Client.RaftKvClient))]
    [InlineData(typeof(SocketNetwork))]
    public void The_client_and_hosting_need_nothing_of_the_server_program(Type type) =>
        AssertReferencesNone(
            type.Assembly, "RaftKv.Node", "Microsoft.AspNetCore", "RaftKv.Sim", "RaftKv.Linearizability", "Serilog",
            "System.CommandLine", "Microsoft.Extensions.Configuration");

    [Fact]
    public void The_checker_depends_on_nothing() =>
        AssertReferencesNone(typeof(Linearizability.Checker).Assembly, "RaftKv", "Microsoft.Extensions", "Google");

    private static void AssertNoDependency(string room, params string[] forbidden)
    {
        var result = Types.InAssembly(_raftKv)
            .That().ResideInNamespace($"RaftKv.{room}")
            .ShouldNot().HaveDependencyOnAny(forbidden)
            .GetResult();
        Assert.True(result.IsSuccessful, "Offenders: " + string.Join(", ", result.FailingTypeNames ?? []));
    }

    private static void AssertReferencesNone(Assembly assembly, params string[] forbidden)
    {
        var references = assembly.GetReferencedAssemblies().Select(reference => reference.Name!);
        Assert.DoesNotContain(references, name =>
            forbidden.Any(prefix => name == prefix || name.StartsWith(prefix + ".", StringComparison.Ordinal)));
    }
}

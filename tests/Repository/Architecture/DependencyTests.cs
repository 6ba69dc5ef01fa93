using System.Reflection;
using System.Text.RegularExpressions;
using NetArchTest.Rules;
using RaftKv.Consensus;
using RaftKv.Hosting.Sockets;
using RaftKv.Node.Startup;
using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Seeds;
using Xunit;

namespace RaftKv.RepositoryTests.Architecture;

/// <summary>Dependencies point one way; see ARCHITECTURE.md.</summary>
public sealed class DependencyTests
{
    private static readonly Assembly _raftKv = typeof(Raft).Assembly;
    private static readonly Types _types = Types.InAssembly(_raftKv);

    [Fact]
    public void The_table_of_folders_names_exactly_what_each_one_uses()
    {
        var written = ReadTable("folder");
        string[] parts = [.. written.Keys, "Platform"];
        string[] usedByAll = ["Diagnostics", "Checksums"];

        var folders = Repository.Sources.Select(file => file.Split('/'))
            .Where(path => path is ["src", "RaftKv", _, _, ..]).Select(path => path[2]);
        Assert.Empty(folders.Except([.. written.Keys, "OldFormats"]));
        Assert.Empty(
            from folder in written.Keys
            from other in parts
            where other != folder && (usedByAll.Contains(folder) || !usedByAll.Contains(other))
            let isUsed = !Check(folder, $"RaftKv.{other}").IsSuccessful
            where isUsed != written[folder].Contains(other)
            select $"{folder} {(isUsed ? "uses" : "does not use")} {other}");
        Assert.Empty(written.Values.SelectMany(uses => uses).Except(parts));
    }

    [Fact]
    public void The_table_of_the_simulator_names_exactly_what_each_folder_uses_and_has_no_circle()
    {
        // The engine has namespaces of the same names, so a folder stands for the list of its types.
        var types = typeof(Simulation).Assembly.GetTypes().Where(type => !type.IsNested)
            .Where(type => type.Namespace?.Split('.') is ["RaftKv", "Sim", _, ..])
            .ToLookup(type => type.Namespace!.Split('.')[2]);

        AssertLayers("folder of the simulator", types);
    }

    [Fact]
    public void The_table_of_the_engine_names_exactly_what_each_folder_uses_and_has_no_circle()
    {
        const string Declaration = @"(?m)^(?:public|internal)[a-z ]* (?:class|record|struct|enum|interface) ([A-Z]\w*)";
        var byName = typeof(Scenario).Assembly.GetTypes().Where(type => !type.IsNested)
            .ToLookup(type => type.Name.Split('`')[0]);
        // Several folders share a namespace, so only the source says where a type is.
        var declared =
            from file in Repository.Sources
            let path = file.Split('/')
            where path is ["src", "RaftKv.Sim.Engine", _, _, ..]
            from Match declaration in Regex.Matches(Repository.Read(file), Declaration)
            from type in byName[declaration.Groups[1].Value]
            select (Folder: path[2], Type: type);

        AssertLayers("folder of the engine", declared.ToLookup(each => each.Folder, each => each.Type));
    }

    [Fact]
    public void The_engine_of_the_simulator_needs_nothing_of_the_store()
    {
        Assert.Equal(
            ["RaftKv.Linearizability", "RaftKv.Platform", "RaftKv.Sim.Runtime"],
            OwnReferences(typeof(Scenario).Assembly).Select(name => name.Name).Order(StringComparer.Ordinal));
        Assert.Empty(OwnReferences(typeof(Scenario).Assembly).Select(Assembly.Load).SelectMany(OwnReferences));

        static IEnumerable<AssemblyName> OwnReferences(Assembly assembly) => assembly.GetReferencedAssemblies()
            .Where(name => name.Name!.StartsWith("RaftKv", StringComparison.Ordinal));
    }

    [Fact]
    public void The_consensus_core_is_pure() =>
        AssertNoDependency(
            "Consensus", "System.Threading", "System.IO", "System.Net", "Microsoft.Extensions", "Google.Protobuf");

    [Theory]
    [InlineData("Consensus")]
    [InlineData("Storage")]
    [InlineData("Scheduling")]
    [InlineData("KeyValue")]
    [InlineData("Rpc")]
    [InlineData("Client")]
    [InlineData("Diagnostics")]
    public void Only_Wire_sees_protobuf(string room) => AssertNoDependency(room, "Google.Protobuf");

    /// <summary>The store keeps its users as a protobuf message.</summary>
    [Fact]
    public void Of_the_server_only_the_users_see_protobuf()
    {
        var users = Repository.Sources
            .Where(file => file.StartsWith("src/RaftKv/Server/Users/", StringComparison.Ordinal))
            .Select(file => $"RaftKv.Server.{Path.GetFileNameWithoutExtension(file)}");
        var offenders = Check("Server", "Google.Protobuf").FailingTypeNames ?? [];

        Assert.Empty(offenders.Select(name => name.Split('/', '+')[0]).Except(users));
    }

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

    /// <summary>The folders in ARCHITECTURE.md, each with those that it uses.</summary>
    internal static OrderedDictionary<string, string[]> ReadTable(string heading)
    {
        var table = new OrderedDictionary<string, string[]>();
        foreach (var row in Repository.Read("ARCHITECTURE.md").Split('\n')
            .SkipWhile(line => !Regex.IsMatch(line, $@"^\| {heading} \|.*\| uses \|$")).Skip(2)
            .TakeWhile(line => line.StartsWith('|')).Select(line => line.Split('|', StringSplitOptions.TrimEntries)))
        {
            string[] uses = row[^2].StartsWith("nothing else", StringComparison.Ordinal) ? []
                : row[^2].Split(", ");
            foreach (Match folder in Regex.Matches(row[1], @"\w+"))
                table.Add(folder.Value, uses);
        }

        return table;
    }

    /// <summary>Each folder uses exactly what its row names, and only folders above it.</summary>
    private static void AssertLayers(string heading, ILookup<string, Type> types)
    {
        var written = ReadTable(heading);
        Assert.Equal(written.Keys.Order(), types.Select(folder => folder.Key).Order());
        var all = Types.InAssembly(types.First().First().Assembly);
        var usersOf = types.ToDictionary(
            folder => folder.Key,
            folder => all.That().HaveDependencyOnAny([.. folder.Select(type => type.FullName)]).GetTypes().ToArray());
        Assert.Empty(
            from folder in written.Keys
            from other in written.Keys
            where other != folder
            let user = usersOf[other].Select(Outermost).Intersect(types[folder]).FirstOrDefault()
            where (user is not null) != written[folder].Contains(other)
            select user is null ? $"{folder} does not use {other}" : $"{user} uses {other}");
        foreach (var (row, allowed) in written.Values.Index())
            Assert.Empty(allowed.Except(written.Keys.Take(row)));

        static Type Outermost(Type type) => type.DeclaringType is { } outer ? Outermost(outer) : type;
    }

    private static NetArchTest.Rules.TestResult Check(string room, params string[] forbidden) => _types
        .That().ResideInNamespace($"RaftKv.{room}")
        .ShouldNot().HaveDependencyOnAny(forbidden)
        .GetResult();

    private static void AssertNoDependency(string room, params string[] forbidden)
    {
        var result = Check(room, forbidden);
        Assert.True(result.IsSuccessful, "Offenders: " + string.Join(", ", result.FailingTypeNames ?? []));
    }

    private static void AssertReferencesNone(Assembly assembly, params string[] forbidden)
    {
        var references = assembly.GetReferencedAssemblies().Select(reference => reference.Name!);
        Assert.DoesNotContain(references, name =>
            forbidden.Any(prefix => name == prefix || name.StartsWith(prefix + ".", StringComparison.Ordinal)));
    }
}

using RaftKv.Node.Startup;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Parts.Node;

/// <summary>The reference lists the tables of the code. This test says that they cover all of etcd 3.6.</summary>
public sealed class EtcdSurfaceTests
{
    [Fact]
    public async Task Each_name_of_etcd_is_treated_as_the_list_says()
    {
        var routes = await Surface.ReadEtcdRoutesAsync();
        var lines = await File.ReadAllLinesAsync(Path.Combine(Repository.Root, "tests/Parts/Node/etcd-3.6.txt"));
        var facts = lines.Where(line => line[0] != '#').Select(line => line.Split(' ')).ToArray();
        Assert.NotEmpty(facts);
        Assert.All(facts, fact => Assert.Equal(fact[2], TreatmentOf(fact[0], fact[1]), ignoreCase: true));

        string TreatmentOf(string kind, string name) => kind switch
        {
            "flag" => $"{EtcdFlags.Find(name)?.Use}",
            "setting" => EtcdConfigFile.Find(name)?.Use.ToString() ?? "unknown",
            _ => routes.Contains($"{kind} {name}") ? "served" : "absent",
        };
    }
}

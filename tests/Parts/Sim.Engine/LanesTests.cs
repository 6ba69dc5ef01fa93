using System.Text.RegularExpressions;
using RaftKv.Rigs;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Parts.Sim.Engine;

public sealed partial class LanesTests
{
    [Theory]
    [InlineData(typeof(Lanes.Services))]
    [InlineData(typeof(Lanes.Cluster))]
    public void No_two_sources_of_a_run_share_a_lane(Type scenario)
    {
        var owners = new Dictionary<Lane, string>();
        foreach (var source in typeof(Lanes).GetProperties().Concat(scenario.GetProperties()))
        {
            foreach (var lane in LanesOf(source.GetValue(null)!))
            {
                if (!owners.TryAdd(lane, source.Name))
                    Assert.Fail($"{source.Name} and {owners[lane]} share {lane}");
            }
        }
    }

    [Fact]
    public void Only_one_file_numbers_the_lanes()
    {
        var numbering =
            from project in Directory.GetDirectories(Path.Combine(Repository.Root, "src"), "RaftKv.Sim*")
            from file in Directory.GetFiles(project, "*.cs", SearchOption.AllDirectories)
            where ConcernAsArgument().IsMatch(File.ReadAllText(file))
            select Path.GetFileName(file);

        Assert.Equal(["Lanes.cs"], numbering);
    }

    private static IEnumerable<Lane> LanesOf(object source) => source is LaneRange range
        ? Enumerable.Range(0, range.Count).Select(index => range[index])
        : [(Lane)source];

    [GeneratedRegex(@"\(\s*Concern\.")]
    private static partial Regex ConcernAsArgument();
}

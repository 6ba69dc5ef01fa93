using RaftKv.SystemTests.Etcd;
using RaftKv.Torture;
using RaftKv.Torture.Loads;
using Xunit;

namespace RaftKv.SystemTests.Node;

/// <summary>The loads that are generated from the table of methods. Torture can run all of them.</summary>
[Collection(nameof(EtcdProcesses))]
public sealed class LoadTests
{
    [Fact]
    public async Task Every_method_has_a_load_in_each_of_its_protocols()
    {
        await using var member = await LocalMember.StartAsync();

        var paths = LoadTable.Generate(member, LoadTable.Recipes).Select(load => load.Path).ToHashSet();

        Assert.All(member.Methods, method => Assert.Contains(method.Path, paths));
        Assert.All(
            member.Methods.Where(method => method.JsonPaths.Length > 0),
            method => Assert.Contains(method.JsonPaths, path => paths.Contains($"/v3/{path}")));
    }

    [Theory]
    [InlineData("KV/RangeStream")]
    [InlineData("Health/Check")]
    [InlineData("Clerk/Scan")]
    [InlineData("Administration/ReadSnapshot")]
    public async Task A_method_without_a_recipe_is_named(string method)
    {
        await using var member = await LocalMember.StartAsync();
        var others = LoadTable.Recipes.Where(recipe => recipe.Method != method);

        var failure = Assert.Throws<InvalidDataException>(() => LoadTable.Generate(member, others));

        Assert.EndsWith($" for {method}.", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Each_load_has_a_control_in_the_API_of_etcd_that_is_no_heavier()
    {
        await using var member = await LocalMember.StartAsync();
        var loads = LoadTable.Generate(member, LoadTable.Recipes);

        Assert.All(loads, load =>
        {
            var control = MatchingLoads.For(load with { IsStoreFull = true }, loads);
            Assert.NotEqual(Transport.Clerk, control.Transport);
            Assert.InRange(control.Calls, 1, load.Calls);
            Assert.True(control.IsStoreFull);
        });
    }

    [Fact]
    public async Task Each_excuse_names_a_load_that_exists()
    {
        await using var member = await LocalMember.StartAsync();
        var loads = LoadTable.Generate(member, LoadTable.Recipes);
        var names = loads.SelectMany(load => new[] { load.Name, (load with { IsStoreFull = true }).Name });

        Assert.Empty(Excuse.Listed.Select(excuse => excuse.Load).Except(names));
    }

    [Fact]
    [Trait("Length", "long")]
    public async Task Members_withstand_unread_answers_in_each_protocol_and_a_draw_of_the_other_loads()
    {
        using var output = new StringWriter();
        string[] named =
        [
            "grpc:KV/Range:value:empty", "clerk:Clerk/Get:value:empty", "json:Watch/Watch:history:full",
            "grpc:KV/Put:previous:full",
        ];

        var exitCode = await TortureCommand.RunAsync(["loads", .. named, "--draw", "4", "--seed", "1"], output, output);

        Assert.True(exitCode == 0, output.ToString());
    }
}

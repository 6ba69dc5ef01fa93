using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using RaftKv.Mutation;
using Xunit;

namespace RaftKv.SystemTests.Seeds;

/// <summary>The tool behind the mutation score.</summary>
public sealed class MutatorTests
{
    private const string Code = """
        class Counter
        {
            private int _count;
            private int _limit;

            public void Add(int more)
            {
                if (more < 0)
                    _count = 0;
                else
                    _count += more;
            }

            public void Set(int count, bool isForced)
            {
                if (count > _limit && !isForced)
                    return;
                _count = count;
            }
        }
        """;

    [Fact]
    public void The_changed_lines_are_those_that_a_diff_adds() => Assert.Equal(
        ["src/A.cs:4", "src/A.cs:10", "src/A.cs:11", "src/B.cs:1"],
        ChangedLines.In("""
            +++ b/src/A.cs
            @@ -4 +4 @@ class A
            @@ -7,2 +6,0 @@
            @@ -9,0 +10,2 @@
            +++ b/src/B.cs
            @@ -0,0 +1 @@
            """).ToArray());

    [Fact]
    public void Every_mutant_has_a_switch_and_says_what_it_changes()
    {
        var (code, mutants) = Mutate(_ => true);

        Assert.All(mutants, mutant => Assert.Contains(
            $"{Mutator.Switch}({mutant.Id})", code, StringComparison.Ordinal));
        Assert.Contains(new Mutant(8, "Counter.cs:8", "more < 0", "more <= 0"), mutants);
        Assert.Contains(mutants, mutant => mutant is { Before: "_count += more;", After: "(removed)" });
    }

    [Theory]
    [InlineData("if (count > _limit && !isForced) return;", "(removed)")]
    [InlineData("count > _limit && !isForced", "count > _limit")]
    [InlineData("count", "_limit")]
    public void A_guard_a_condition_or_the_right_variable_is_forgotten(string before, string after) =>
        Assert.Contains((before, after), Mutate(_ => true).Mutants.Select(mutant => (mutant.Before, mutant.After)));

    [Fact]
    public void Mutants_that_are_not_planted_keep_their_ids_and_change_nothing()
    {
        var (code, mutants) = Mutate(_ => false);

        Assert.Equal(Code, code);
        Assert.Equal(Mutate(_ => true).Mutants, mutants);
    }

    [Fact]
    public void New_code_does_not_change_which_of_the_old_mutants_are_drawn()
    {
        Mutant[] before = [.. Enumerable.Range(1, 200).Select(n => new Mutant(n, $"A.cs:{n}", $"x{n % 50}", "y"))];
        var added = new Mutant(1, "A.cs:1", "new", "y");
        var moved = before.Select(mutant => mutant with { Id = mutant.Id + 1, Place = $"A.cs:{mutant.Id + 1}" });

        var drawn = Mutant.Draw(before, 20, 1).Select(mutant => mutant.Id).ToArray();
        var drawnLater = Mutant.Draw([added, .. moved], 21, 1)
            .Except([added]).Take(20).Select(mutant => mutant.Id - 1);

        Assert.Equal(drawn, drawnLater);
        Assert.NotEqual(drawn.Order(), drawn);
    }

    [Theory]
    [InlineData("if (count > _limit) return;", "count > _limit")]
    [InlineData("if (_known.Contains(id)) return;", "_known.Contains(id)")]
    [InlineData("if (!_known.Add(id)) return;", null)]
    [InlineData("if (--_left > 0) return;", null)]
    [InlineData("_count += more;", null)]
    public void Only_code_without_an_effect_runs_to_find_a_difference(string removed, string? condition) =>
        Assert.Equal(condition, Difference.OfRemoved(SyntaxFactory.ParseStatement(removed)));

    [Fact]
    public void A_mutant_gets_the_seeds_in_which_it_differs_most()
    {
        int[] differences = [0, 1, 10, 1, 1];
        var seeds = differences.Select((count, seed) =>
            new SeedReach((ulong)seed, 0, new Dictionary<int, int> { [7] = count }) { Kind = ("etcd", false) });

        Assert.Equal([2UL, 1UL, 3UL], SeedReach.Choose(seeds, mutant: 7, count: 3).Select(seed => seed.Seed));
    }

    [Fact]
    public void An_else_stays_with_its_own_if()
    {
        var (code, _) = Mutate(_ => true);

        var outer = CSharpSyntaxTree.ParseText(code).GetRoot().DescendantNodes().OfType<IfStatementSyntax>().First();
        Assert.Contains("more <", $"{outer.Condition}", StringComparison.Ordinal);
        Assert.Contains("_count += more", $"{outer.Else}", StringComparison.Ordinal);
    }

    private static (string Code, IReadOnlyList<Mutant> Mutants) Mutate(Predicate<int> isPlanted)
    {
        var tree = CSharpSyntaxTree.ParseText(Code);
        var model = Sources.Compile("Counter", tree).GetSemanticModel(tree);
        var mutator = new Mutator("Counter.cs", model, nextId: 7, isPlanted);
        return (mutator.Visit(tree.GetRoot())!.ToFullString(), mutator.Mutants);
    }
}

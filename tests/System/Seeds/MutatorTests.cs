using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using RaftKv.Mutation;
using Xunit;

namespace RaftKv.Scenarios.Seeds;

/// <summary>The tool behind the mutation score.</summary>
public sealed class MutatorTests
{
    private const string Code = """
        class Counter
        {
            private int _count;

            public void Add(int more)
            {
                if (more < 0)
                    _count = 0;
                else
                    _count += more;
            }
        }
        """;

    [Fact]
    public void Every_mutant_has_a_switch_and_says_what_it_changes()
    {
        var mutator = new Mutator("Counter.cs", nextId: 7, invalid: new HashSet<int>());

        var code = mutator.Visit(CSharpSyntaxTree.ParseText(Code).GetRoot())!.ToFullString();

        Assert.All(mutator.Mutants, mutant => Assert.Contains(
            $"{Mutator.Switch}({mutant.Id})", code, StringComparison.Ordinal));
        Assert.Contains(new Mutant(8, "Counter.cs:7", "more < 0", "more <= 0"), mutator.Mutants);
        Assert.Contains(mutator.Mutants, mutant => mutant is { Before: "_count += more;", After: "(removed)" });
    }

    [Fact]
    public void New_code_does_not_change_which_of_the_old_mutants_are_drawn()
    {
        Mutant[] before = [.. Enumerable.Range(1, 200).Select(n => new Mutant(n, $"A.cs:{n}", $"x{n % 50}", "y"))];
        var added = new Mutant(1, "A.cs:1", "new", "y");
        var moved = before.Select(mutant => mutant with { Id = mutant.Id + 1, Place = $"A.cs:{mutant.Id + 1}" });

        var drawn = Mutant.Draw(before, 20).Select(mutant => mutant.Id).ToArray();
        var drawnLater = Mutant.Draw([added, .. moved], 21).Except([added]).Take(20).Select(mutant => mutant.Id - 1);

        Assert.Equal(drawn, drawnLater);
        Assert.NotEqual(drawn.Order(), drawn);
    }

    [Fact]
    public void An_else_stays_with_its_own_if()
    {
        var mutator = new Mutator("Counter.cs", nextId: 1, invalid: new HashSet<int>());

        var code = mutator.Visit(CSharpSyntaxTree.ParseText(Code).GetRoot())!.ToFullString();

        var outer = CSharpSyntaxTree.ParseText(code).GetRoot().DescendantNodes().OfType<IfStatementSyntax>().First();
        Assert.Contains("more <", $"{outer.Condition}", StringComparison.Ordinal);
        Assert.Contains("_count += more", $"{outer.Else}", StringComparison.Ordinal);
    }
}

using System.ComponentModel;
using System.Reflection;
using System.Text.RegularExpressions;
using RaftKv.Linearizability;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.RepositoryTests.Documents;

/// <summary>The page of the checker's package lists every public type with its members, and nothing else.</summary>
public sealed partial class CheckerTypesTests
{
    private static readonly string[] _ofEveryType = [".ctor", "Equals", "GetHashCode", "ToString", "value__"];

    [Fact]
    public void The_page_lists_the_public_types_and_members()
    {
        var page = Repository.Read("src/RaftKv.Linearizability/README.md");
        var table = page[page.IndexOf("## All types", StringComparison.Ordinal)..];
        var listed = Row().Matches(table).ToDictionary(
            row => row.Groups[1].Value,
            row => string.Join(' ', Name().Matches(row.Groups[2].Value).Select(name => name.Groups[1].Value).Order()));
        var types = typeof(Checker).Assembly.GetExportedTypes().Where(IsShown);
        Assert.Equal(types.ToDictionary(type => type.Name.Split('`')[0], Members), listed);
    }

    // What only old programs need is hidden from completion lists, and from the page.
    private static bool IsShown(MemberInfo member) =>
        !member.IsDefined(typeof(EditorBrowsableAttribute)) && !member.Name.StartsWith('<');

    private static string Members(Type type)
    {
        var ofInterfaces = type.GetInterfaces().SelectMany(one => one.GetMembers()).Select(member => member.Name);
        return string.Join(' ', type
            .GetMembers(BindingFlags.DeclaredOnly | BindingFlags.Public | BindingFlags.Instance | BindingFlags.Static)
            .Where(member => IsShown(member) && member is not MethodInfo { IsSpecialName: true })
            .Select(member => member.Name)
            .Except(_ofEveryType)
            .Except(ofInterfaces)
            .Order());
    }

    [GeneratedRegex(@"^\| `(\w+)` \|([^|]*)\|", RegexOptions.Multiline)]
    private static partial Regex Row();

    [GeneratedRegex("`(\\w+)`")]
    private static partial Regex Name();
}

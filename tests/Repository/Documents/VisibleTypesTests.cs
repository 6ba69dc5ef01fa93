using System.ComponentModel;
using System.Text.RegularExpressions;
using RaftKv.Client;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.RepositoryTests.Documents;

/// <summary>IntelliSense offers the types of the library that its users name, and not those of Raft's core.</summary>
public sealed class VisibleTypesTests
{
    private static readonly Type[] _types =
        [.. typeof(Clerk).Assembly.GetExportedTypes().Where(type => !type.IsNested)];

    [Fact]
    public void No_type_in_a_signature_of_the_Clerks_interface_is_hidden() =>
        Assert.Empty(
            from method in typeof(IClerk).GetMethods()
            from type in method.GetParameters().Select(parameter => parameter.ParameterType).Append(method.ReturnType)
            from part in PartsOf(type)
            where IsHidden(part)
            select $"{method.Name} has {part.Name}");

    [Fact]
    public void No_sample_creates_or_calls_a_hidden_type() =>
        Assert.Empty(
            from file in Repository.Sources.Where(file => file.StartsWith("samples/", StringComparison.Ordinal))
            let code = Repository.Read(file)
            from type in _types.Where(IsHidden)
                // A name before a colon is a property in a pattern.
            where code.Contains($"using {type.Namespace};", StringComparison.Ordinal)
                && Regex.IsMatch(code, $@"\bnew {type.Name}\b|(?<![.\w]){type.Name}\.[A-Z]\w*\b(?!:)")
            select $"{file} names {type.Name}");

    [Fact]
    public void A_client_is_offered_at_most_77_types() =>
        Assert.InRange(_types.Count(type => !IsHidden(type)), 1, 77);

    private static bool IsHidden(Type type) => type.IsDefined(typeof(EditorBrowsableAttribute), inherit: false);

    private static IEnumerable<Type> PartsOf(Type type) => type.GenericTypeArguments.SelectMany(PartsOf).Append(type);
}

using System.Collections;
using System.Reflection;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Configuration;
using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Parts.Client;

/// <summary>A configuration binder writes into the objects that it finds, also through init accessors.</summary>
public sealed class BoundOptionsTests
{
    [Fact]
    public void No_two_public_options_share_an_object_that_a_binder_can_change()
    {
        Type[] types =
        [
            .. from file in Directory.GetFiles(AppContext.BaseDirectory, "RaftKv*.dll")
               from type in Assembly.Load(Path.GetFileNameWithoutExtension(file)).GetExportedTypes()
               where Regex.IsMatch(type.Name, "(Options|Settings|Limits|Budget)$")
               where !type.IsAbstract && type.GetConstructor([]) is not null
               select type,
        ];

        Assert.Contains(typeof(ClerkOptions), types);
        Assert.Empty(types.SelectMany(
            type => Shared(type.Name, Activator.CreateInstance(type), Activator.CreateInstance(type))));
    }

    [Fact]
    public void Binding_a_copy_of_its_options_does_not_change_a_clerk()
    {
        using var world = new ClerkWorld { Answer = _ => ClerkWorld.Value(null) };
        var clerk = world.Clerk();
        var copy = world.Options with { };

        new ConfigurationBuilder().AddInMemoryCollection([new("Reads:Consistency", "Stale")]).Build().Bind(copy);

        world.Within(10, clerk.GetAsync("k"));
        Assert.Equal(ReadConsistency.Stale, copy.Reads.Consistency);
        Assert.Equal(ReadConsistency.ReadIndex, world.Attempts.Single().Command.Consistency);
        Assert.Equal(ReadConsistency.ReadIndex, ReadOptions.Default.Consistency);
    }

    private static IEnumerable<string> Shared(string path, object? one, object? other)
    {
        if (one is null or ValueType || other is null)
            return [];
        var isSame = ReferenceEquals(one, other);
        if (one is IEnumerable)
            return isSame && one is IList { IsFixedSize: false } or IDictionary { IsReadOnly: false } ? [path] : [];
        var properties = one.GetType().GetProperties(BindingFlags.Public | BindingFlags.Instance);
        if (isSame && properties.Any(property => property.GetSetMethod() is not null))
            return [path];
        return properties.Where(property => property.CanWrite).SelectMany(
            property => Shared($"{path}.{property.Name}", property.GetValue(one), property.GetValue(other)));
    }
}

using System.Linq.Expressions;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace RaftKv.Programs;

/// <summary>Reaches static fields and static constructors in the ways of mappers, serializers and generators.</summary>
internal static class Reflected
{
    private static int _moduleRuns;
    private static int _constructorRuns;

    public static int Check(int node)
    {
        Expect.Equal(1, _moduleRuns, "runs of the module initializer");
        var field = typeof(Settings<string>).GetField(nameof(Settings<>.Name))!;
        Expect.Equal("initial", field.GetValue(null), "FieldInfo.GetValue");
        field.SetValue(null, $"node{node}");
        Expect.Equal($"node{node}", Settings<string>.Name, "FieldInfo.SetValue");
        var read = Expression.Lambda<Func<string>>(Expression.Field(null, field));
        Expect.Equal($"node{node}", read.Compile()(), "a compiled expression");
        Expect.Equal($"node{node}", read.Compile(preferInterpretation: true)(), "an interpreted expression");
        Expression.Lambda<Action>(Expression.Assign(read.Body, Expression.Constant("assigned"))).Compile()();
        Expect.Equal("assigned", Settings<string>.Name, "a compiled assignment");
        Expect.Equal("initial", Settings<int>.Name, "the field of another generic type");
        Expect.Equal(1, typeof(Settings<int>).GetFields(BindingFlags.Public | BindingFlags.Static).Length, "fields");
        Expect.Equal(1, ++Hidden(null), "an accessor");

        RuntimeHelpers.RunClassConstructor(typeof(WithoutFields).TypeHandle);
        Expect.Equal(1, _constructorRuns, "RunClassConstructor");
        WithoutFields.Use();
        Expect.Equal(1, _constructorRuns, "runs of a static constructor");
        for (var use = 0; use < 2; use++)
            Expect.Throws<TypeInitializationException>(() => Console.WriteLine(Broken.Value), "a failed constructor");
        return 0;
    }

    [ModuleInitializer]
    internal static void Initialize() => _moduleRuns++;

    [UnsafeAccessor(UnsafeAccessorKind.StaticField, Name = "_count")]
    private static extern ref int Hidden(Private? type);

    private static class Settings<T>
    {
        public static string Name = "initial";
    }

    private sealed class Private
    {
        private static int _count;

        public static int Next() => ++_count;
    }

    private static class WithoutFields
    {
        static WithoutFields() => _constructorRuns++;

        public static void Use() => Console.WriteLine("used");
    }

    private static class Broken
    {
        public static readonly int Value = int.Parse("none");
    }
}

using System.Globalization;
using System.Numerics;
using System.Text.Json;

namespace RaftKv.Classes.Json;

/// <summary>
/// A number that is stored as a string, in its own invariant format. That also keeps a decimal's scale.
/// </summary>
internal abstract class NumberShape(Type type) : LeafShape(type)
{
    private static readonly NumberShape[] _all =
    [
        new Of<Half>(), new Of<BFloat16>(), new Of<Decimal32>(), new Of<Decimal64>(), new Of<Decimal128>(),
        new Of<BigInteger>(), new Of<Complex>(),
    ];

    /// <returns><see langword="null"/> if the type is no such number.</returns>
    public static NumberShape? TryCreate(Type type) =>
        type.IsGenericType && type.GetGenericTypeDefinition() == typeof(Complex<>)
            ? (NumberShape?)Activator.CreateInstance(typeof(Of<>).MakeGenericType(type))
            : Array.Find(_all, number => number.Type == type);

    /// <summary>The nearest number of this type.</summary>
    public abstract object From(decimal number);

    private sealed class Of<T>() : NumberShape(typeof(T))
        where T : INumberBase<T>
    {
        public override object From(decimal number) => T.CreateSaturating(number);

        public override void Write(Utf8JsonWriter json, object value, StoredFormat format) =>
            json.WriteStringValue(((T)value).ToString(null, CultureInfo.InvariantCulture));

        public override object Read(ref Utf8JsonReader json, StoredFormat format) =>
            T.Parse(json.GetString()!, CultureInfo.InvariantCulture);
    }
}

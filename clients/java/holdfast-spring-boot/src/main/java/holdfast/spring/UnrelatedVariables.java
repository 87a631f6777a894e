package holdfast.spring;

import static java.lang.System.Logger.Level.WARNING;

import holdfast.client.Logging;
import org.springframework.boot.context.properties.bind.AbstractBindHandler;
import org.springframework.boot.context.properties.bind.BindContext;
import org.springframework.boot.context.properties.bind.BindHandler;
import org.springframework.boot.context.properties.bind.BindMethod;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Bindable.BindRestriction;
import org.springframework.boot.context.properties.source.ConfigurationProperty;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.core.env.SystemEnvironmentPropertySource;

/**
 * Keeps Spring from binding a variable whose name only overlaps with the names of {@link
 * HoldfastProperties}, which would prevent the start. Spring creates a handler for each properties
 * class. The application's own classes are not affected, even if they have the same prefix.
 */
final class UnrelatedVariables extends AbstractBindHandler {
  private static final ConfigurationPropertyName LABELS =
      ConfigurationPropertyName.of("holdfast.labels");

  private boolean bindsHoldfastProperties;

  UnrelatedVariables(BindHandler parent) {
    super(parent);
  }

  @Override
  public <T> Bindable<T> onStart(
      ConfigurationPropertyName name, Bindable<T> target, BindContext context) {
    if (context.getDepth() == 0) {
      bindsHoldfastProperties = target.getType().toClass() == HoldfastProperties.class;
    }
    return super.onStart(name, bindsHoldfastProperties ? restrict(target) : target, context);
  }

  /** Returns a target that accepts only the names of real properties. */
  static <T> Bindable<T> restrict(Bindable<T> target) {
    if (target.getType().toClass().isRecord()) {
      // A group has no value of its own, such as HOLDFAST_WORKERS=4.
      return target.withBindRestrictions(BindRestriction.NO_DIRECT_PROPERTY);
    }
    // A value is not a JavaBean. Otherwise, HOLDFAST_KEY_BYTES would match String.getBytes().
    return target.withBindMethod(BindMethod.VALUE_OBJECT);
  }

  /** Spring's binder for maps disregards restrictions, so HOLDFAST_LABELS is handled here. */
  @Override
  public Object onFailure(
      ConfigurationPropertyName name, Bindable<?> target, BindContext context, Exception error)
      throws Exception {
    if (bindsHoldfastProperties
        && name.equals(LABELS)
        && isVariable(context.getConfigurationProperty())) {
      Logging.logger()
          .log(
              WARNING,
              "Holdfast ignores the variable HOLDFAST_LABELS; to set a label, use a variable such"
                  + " as HOLDFAST_LABELS_ZONE");
      return null;
    }
    return super.onFailure(name, target, context, error);
  }

  private static boolean isVariable(ConfigurationProperty property) {
    return property != null
        && property.getSource().getUnderlyingSource() instanceof SystemEnvironmentPropertySource;
  }
}
